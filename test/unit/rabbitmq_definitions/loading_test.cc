// Definitions of another cluster, loaded into a broker that does not take all of them.
#include "lib/rabbitmq/definitions/loading.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/rabbitmq_definitions/a_broker.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Loading : public ::testing::Test {
 protected:
  std::vector<std::string> Refused(const std::string& text) {
    const auto report = LoadDefinitions(&declarer, text, "mainstay");
    EXPECT_TRUE(report.ok()) << report.status();
    std::vector<std::string> out;
    if (report.ok()) last = *report;
    for (const LoadReport::Rejection& r : last.refused) out.push_back(r.sentence);
    return out;
  }
  Broker broker;
  Declarer declarer{&broker};
  LoadReport last;
};

TEST_F(Loading, WhatIsRefusedIsNamedWithItsPlaceAndAllElseIsMade) {
  broker.refuses = "quorum_queues";
  const auto refused = Refused(R"({"vhosts": [{"name": "shop"}], "policies": [
      {"vhost": "shop", "name": "a", "apply-to": "queues"},
      {"vhost": "shop", "name": "limit", "apply-to": "quorum_queues"},
      {"vhost": "shop", "name": "c", "apply-to": "queues"}], "queues": [{"vhost": "shop", "name": "q"}]})");
  ASSERT_EQ(refused.size(), 1u);
  EXPECT_THAT(refused[0], StartsWith("policies[1] (policy limit in vhost shop): no: "));
  EXPECT_EQ(broker.definitions["policies"].size(), 2u);
  EXPECT_EQ(broker.definitions["queues"].size(), 1u);
  EXPECT_EQ(last.objects, 5u);
}

// An export of another cluster has its administrator, often of the same name.
TEST_F(Loading, AUserMayKeepItsPasswordAndGetItsRights) {
  broker.definitions["users"] = {{{"name", "admin"}, {"password_hash", "ours"}}};
  const char* text = R"({"vhosts": [{"name": "shop"}],
      "users": [{"name": "admin", "password_hash": "theirs"}, {"name": "bob", "password_hash": "his"}],
      "permissions": [{"user": "admin", "vhost": "shop", "configure": "", "write": "", "read": ".*"}]})";
  ASSERT_TRUE(LoadDefinitions(&declarer, text, "mainstay", {"admin"}).ok());
  EXPECT_EQ(broker.definitions["users"].dump().find("theirs"), std::string::npos);
  EXPECT_EQ(broker.definitions["users"].size(), 2u);
  EXPECT_EQ(broker.definitions["permissions"].size(), 1u);
}

TEST_F(Loading, TheOtherClustersIdentityStaysThere) {
  broker.definitions["global_parameters"] = {{{"name", "cluster_name"}, {"value", "ours"}}};
  EXPECT_THAT(Refused(R"({"rabbit_version": "3.10.8", "global_parameters": [
      {"name": "cluster_name", "value": "theirs"}, {"name": "internal_cluster_id", "value": "theirs"},
      {"name": "mine", "value": 1}]})"),
              ElementsAre());
  EXPECT_EQ(broker.definitions["global_parameters"].dump().find("theirs"), std::string::npos);
  EXPECT_EQ(broker.definitions["global_parameters"].size(), 2u);
}

// 3.10 makes no vhost of one with the word "undefined", and says that all is well.
TEST_F(Loading, AVhostWithoutADefaultTypeIsMade) {
  broker.ignores = "undefined";
  EXPECT_THAT(
      Refused(
          R"({"vhosts": [{"name": "shop", "metadata": {"default_queue_type": "undefined", "tags": []}}]})"),
      ElementsAre());
  EXPECT_EQ(broker.definitions["vhosts"].size(), 1u);
}

TEST_F(Loading, AcceptedButMissingObjectsAreReportedUntilTheyExist) {
  broker.definitions["vhosts"] = {{{"name", "/"}}};
  broker.ignores = "orders";
  EXPECT_THAT(
      Refused(R"({"queues": [{"vhost": "/", "name": "orders"}, {"vhost": "/", "name": "q"}]})"),
      ElementsAre("queues[0] (queue orders in vhost /): the broker accepted it but did not create it"));
  ASSERT_TRUE(Recheck(&declarer, &last).ok());
  EXPECT_EQ(last.refused.size(), 1u);
  broker.definitions["queues"].push_back({{"vhost", "/"}, {"name", "orders"}});
  ASSERT_TRUE(Recheck(&declarer, &last).ok());
  EXPECT_TRUE(last.refused.empty());
}

TEST_F(Loading, WhatNeedsSomethingThatWasRefusedSaysSo) {
  broker.refuses = "x-delayed-message";
  broker.ignores = "routing_key";
  EXPECT_THAT(Refused(R"({"exchanges": [{"vhost": "/", "name": "delayed", "type": "x-delayed-message"}],
                          "vhosts": [{"name": "/"}], "queues": [{"vhost": "/", "name": "q"}], "bindings": [
      {"vhost": "/", "source": "delayed", "destination": "q", "destination_type": "queue", "routing_key": "a"},
      {"vhost": "/", "source": "gone", "destination": "q", "destination_type": "queue", "routing_key": "a"},
      {"vhost": "/", "source": "amq.topic", "destination": "q", "destination_type": "queue", "routing_key": "a"}]})"),
              ElementsAre(HasSubstr("(exchange delayed in vhost /): no: "),
                          HasSubstr("needs exchange delayed, which was refused"),
                          HasSubstr("needs exchange gone, which does not exist"),
                          HasSubstr("the broker accepted it but did not create it")));
}

// Loaded again and again, they would undo what people change meanwhile.
TEST_F(Loading, MoreThanTheBrokerCanListIsLoadedOnce) {
  broker.lists_nothing = true;
  EXPECT_THAT(Refused(R"({"queues": [{"vhost": "/", "name": "q"}]})"), ElementsAre());
  EXPECT_EQ(last.unverified, "the answer is too long");
  EXPECT_EQ(broker.definitions["queues"].size(), 1u);
  ASSERT_TRUE(KeepReport(&broker, last).ok());
  EXPECT_EQ((*RecallReport(&broker))->unverified, last.unverified);
  EXPECT_TRUE(Recheck(&declarer, &last).ok());
}

// Passwords of shovels and federation stand in their URIs, which brokers quote: also those that are wrong.
TEST_F(Loading, UriPasswordsAreRedacted) {
  broker.refuses = "upstream";
  for (const char* uri : {"amqp://bob:ge%zzheim@far:5672", "amqp://bob:gehe/im@far", "amqp://bob:gehe im@far",
                          "amqp://bob:ge@heim@far"}) {
    const auto refused = Refused(Json{{"vhosts", {{{"name", "/"}}}},
                                      {"parameters",
                                       {{{"vhost", "/"},
                                         {"component", "federation-upstream"},
                                         {"name", "far"},
                                         {"value", {{"uri", {uri}}}}}}}}
                                     .dump());
    ASSERT_EQ(refused.size(), 1u);
    EXPECT_THAT(refused[0], HasSubstr("amqp://bob:***@far")) << uri;
    for (const char* part : {"heim", "gehe", "ge%", "im@"})
      EXPECT_THAT(refused[0], Not(HasSubstr(part))) << uri;
  }
}

// Its place is told as in the file, whatever was left out before it; no hash is.
TEST_F(Loading, UsersAreRefusedWithoutSecretsAndTheAgentsOwnIsNotTaken) {
  broker.refuses = "\"bob\"";
  EXPECT_THAT(Refused(R"({"users": [{"name": "mainstay", "password_hash": "h"}, {"password_hash": "h"},
                                    {"name": "bob", "password_hash": "hash"}]})"),
              ElementsAre(HasSubstr("users[1] lacks an identifying field"),
                          "users[2] (user bob): refused; the broker's log says why"));
  EXPECT_TRUE(broker.definitions.value("users", Json::array()).empty());
}

TEST_F(Loading, TheReportIsKeptInTheBrokerForTheNextAgent) {
  EXPECT_FALSE(RecallReport(&broker)->has_value());
  broker.refuses = "limit";
  Refused(R"({"policies": [{"vhost": "/", "name": "limit"}]})");
  ASSERT_TRUE(KeepReport(&broker, last).ok());
  const auto kept = RecallReport(&broker);
  ASSERT_TRUE(kept.ok() && kept->has_value()) << kept.status();
  EXPECT_EQ((*kept)->refused[0].sentence, last.refused[0].sentence);
  EXPECT_TRUE((*kept)->refused[0].missing);
  EXPECT_EQ(EncodeReport(**kept), EncodeReport(last));
  broker.kept = "{}";
  EXPECT_FALSE(RecallReport(&broker).ok());
}

TEST_F(Loading, ManyRefusalsAreCounted) {
  broker.refuses = "limit";
  Json policies = Json::array();
  for (int i = 0; i < 300; ++i) policies.push_back({{"vhost", "/"}, {"name", absl::StrCat("limit", i)}});
  EXPECT_EQ(Refused(Json{{"policies", policies}}.dump()).size(), kMaxRefused);
  EXPECT_EQ(last.more, 100u);
}

TEST_F(Loading, InvalidTextIsAnError) {
  for (const char* text : {"", "[]", "{}", "{\"queues\": "})
    EXPECT_TRUE(absl::IsInvalidArgument(LoadDefinitions(&declarer, text, "").status())) << text;
}

}  // namespace
}  // namespace mainstay::rabbitmq
