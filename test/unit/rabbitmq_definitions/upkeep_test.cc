// The whole way on a broker that keeps definitions in memory: compared, repaired, rotated, restored.
#include "lib/rabbitmq/definitions/upkeep.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/rabbitmq_definitions/a_broker.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Upkeep : public ::testing::Test {
 protected:
  Declaration Of(const std::string& topology) {
    return {topology, [this](const std::string& path) -> absl::StatusOr<std::string> { return files[path]; },
            [this](const std::string&) { return grace_over; }};
  }
  Broker broker;
  Declarer declarer{&broker};
  std::map<std::string, std::string> files = {{"/u", "shop-a"}, {"/p", "one"}};
  bool grace_over = true;
};

constexpr char kRotated[] =
    "{users: [{name: shop, rotation: [shop-a, shop-b], usernameFile: /u, passwordFile: /p}], permissions: "
    "[{user: shop, write: '.*'}]}";

TEST_F(Upkeep, ComparesWithoutChangesAndRepairsOnce) {
  const Declaration declared = Of("{queues: [{name: orders}], vhosts: [{name: shop}]}");
  auto report = CompareTopology(&declarer, declared);
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->drift.size(), 2u);
  EXPECT_TRUE(broker.definitions.empty());
  report = RepairTopology(&declarer, declared);
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_TRUE(report->drift.empty());
  EXPECT_THAT(report->done, ElementsAre("vhost shop: is missing: repaired",
                                        "queue orders in vhost /: is missing: repaired"));
  broker.calls.clear();
  EXPECT_TRUE(RepairTopology(&declarer, declared)->done.empty());
  EXPECT_THAT(broker.calls, ::testing::Not(::testing::Contains("rabbit_definitions:import_raw")));
}

TEST_F(Upkeep, AQueueHasTheTypeOfItsVhost) {
  broker.definitions = {{"vhosts", {{{"name", "shop"}, {"metadata", {{"default_queue_type", "quorum"}}}}}},
                        {"queues",
                         {{{"vhost", "shop"},
                           {"name", "old"},
                           {"type", "classic"},
                           {"durable", true},
                           {"auto_delete", false},
                           {"arguments", Json::object()}}}}};
  const auto report = RepairTopology(
      &declarer, Of("{queues: [{name: old, vhost: shop}, {name: new, vhost: shop}, {name: plain}]}"));
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_TRUE(report->drift.empty()) << report->drift[0].ToString();
  ASSERT_EQ(broker.definitions["queues"].size(), 3u);
  EXPECT_EQ(broker.definitions["queues"][0]["type"], "classic") << "what is there stays";
  EXPECT_EQ(broker.definitions["queues"][1]["arguments"]["x-queue-type"], "quorum");
  EXPECT_EQ(broker.definitions["queues"][2]["type"], "classic");
}

TEST_F(Upkeep, ARotationEndsWhenNobodyIsConnected) {
  ASSERT_TRUE(RepairTopology(&declarer, Of(kRotated)).ok());
  broker.connections["shop-a"] = 2;
  files = {{"/u", "shop-b"}, {"/p", "two"}};
  auto report = RepairTopology(&declarer, Of(kRotated));
  EXPECT_EQ(broker.definitions["users"].size(), 2u);
  EXPECT_EQ(broker.definitions["permissions"].size(), 2u);
  ASSERT_EQ(report->notes.size(), 1u);
  EXPECT_THAT(report->notes[0], HasSubstr("2 connections still use it"));
  EXPECT_TRUE(report->drift.empty()) << "it is on its way, not wrong";
  broker.connections["shop-a"] = 0;
  grace_over = false;
  report = RepairTopology(&declarer, Of(kRotated));
  EXPECT_THAT(report->idle, ElementsAre("shop-a"));
  EXPECT_EQ(broker.definitions["users"].size(), 2u);
  grace_over = true;
  EXPECT_EQ(CompareTopology(&declarer, Of(kRotated))->drift.size(), 1u);
  report = RepairTopology(&declarer, Of(kRotated));
  ASSERT_EQ(broker.definitions["users"].size(), 1u);
  EXPECT_EQ(broker.definitions["users"][0]["name"], "shop-b");
  EXPECT_TRUE(report->drift.empty());
}

TEST_F(Upkeep, ARefusedImportIsReportedWithoutSecrets) {
  broker.refuses = "password_hash";
  const auto report = RepairTopology(&declarer, Of("{users: [{name: bob, passwordFile: /p}]}"));
  ASSERT_TRUE(report.ok());
  ASSERT_EQ(report->drift.size(), 1u);
  EXPECT_THAT(report->drift[0].ToString(), HasSubstr("the broker's log says why"));
  EXPECT_EQ(report->drift[0].ToString().find("hash"), std::string::npos);
}

TEST_F(Upkeep, ARestoreLeavesWhatIsThereAndTheAgentsUser) {
  broker.definitions = {{"users", {{{"name", "mainstay"}, {"password_hash", "new"}}}}};
  const Json backup = {
      {"users",
       {{{"name", "mainstay"}, {"password_hash", "old"}}, {{"name", "bob"}, {"password_hash", "b"}}}},
      {"permissions", {{{"user", "mainstay"}, {"vhost", "/"}}, {{"user", "bob"}, {"vhost", "/"}}}}};
  const auto report = RestoreDefinitions(&declarer, backup, "mainstay");
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->done.size(), 2u);
  EXPECT_TRUE(report->drift.empty());
  EXPECT_EQ(broker.definitions["users"][0]["password_hash"], "new");
  EXPECT_EQ(broker.definitions["permissions"].size(), 1u);
}

TEST_F(Upkeep, FlagsWaitForAllMembersOfOneVersion) {
  EXPECT_TRUE(absl::IsFailedPrecondition(EnableFlagsSafely(&declarer, {"a", "b"}, {"a"})));
  broker.versions = {"3.11.0", "3.10.8"};
  EXPECT_THAT(std::string(EnableFlagsSafely(&declarer, {"a", "b"}, {"a", "b"}).message()),
              HasSubstr("finish the upgrade"));
  broker.versions = {"3.11.0", "3.11.0"};
  EXPECT_TRUE(EnableFlagsSafely(&declarer, {"a", "b"}, {"a", "b"}).ok());
}

}  // namespace
}  // namespace mainstay::rabbitmq
