#include "lib/engine/redis/conf/drift.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::engine::redis {
namespace {

class RedisDrift : public testing::Test {
 protected:
  ~RedisDrift() override { unlink(path_.c_str()); }
  std::string Look(ConfigDrift* drift, const std::string& run_id = "first") {
    EXPECT_TRUE(drift->Observe(run_id, values_).ok());
    return drift->Warning();
  }

  const std::string path_ = absl::StrCat(testing::TempDir(), "redis-drift-", getpid());
  NamedValues values_ = {{"hz", "10"},
                         {"lua-time-limit", "5000"},
                         {"busy-reply-threshold", "5000"},
                         {"masteruser", ""},
                         {"requirepass", ""}};
};

TEST_F(RedisDrift, AChangeByHandIsReportedUntilItIsUndone) {
  ConfigDrift drift(path_);
  EXPECT_EQ(Look(&drift), "");
  values_["masteruser"] = "of the next term";
  EXPECT_EQ(Look(&drift), "");
  values_["hz"] = "50";
  EXPECT_TRUE(absl::StrContains(Look(&drift), "hz is '50' instead of '10'"));
  ConfigDrift next_agent(path_);
  EXPECT_NE(Look(&next_agent), "");
  values_["hz"] = "10";
  EXPECT_EQ(Look(&next_agent), "");
  values_["hz"] = "20";
  EXPECT_EQ(Look(&next_agent, "another process"), "");
}

TEST_F(RedisDrift, TheAgentsOwnChangesHideNoOther) {
  ConfigDrift drift(path_);
  Look(&drift);
  values_["hz"] = "50";
  values_["lua-time-limit"] = values_["busy-reply-threshold"] = "100";
  Look(&drift);
  EXPECT_EQ(drift.changed().size(), 3U);
  drift.OnSet("lua-time-limit");  // the value is in the configuration now
  Look(&drift);
  EXPECT_EQ(drift.changed(), (NamedValues{{"hz", "50"}}));
  drift.OnSet("lua-time-limit");
  values_["lua-time-limit"] = values_["busy-reply-threshold"] = "200";
  Look(&drift);
  EXPECT_EQ(drift.changed(), (NamedValues{{"hz", "50"}}));
}

TEST_F(RedisDrift, ANewAdvertisedAddressIsNoChangeByHand) {
  const auto announce = [this](const char* host, const char* port) {
    values_["replica-announce-ip"] = values_["slave-announce-ip"] = host;
    values_["replica-announce-port"] = values_["slave-announce-port"] = port;
  };
  announce("127.0.0.1", "6379");
  ConfigDrift drift(path_);
  Look(&drift);
  announce("127.0.0.2", "6380");
  ConfigDrift next_agent(path_);
  EXPECT_EQ(Look(&next_agent), "");
}

TEST_F(RedisDrift, ShowsNoPassword) {
  ConfigDrift drift(path_);
  Look(&drift);
  values_["requirepass"] = "hunter2";
  const std::string warning = Look(&drift);
  EXPECT_TRUE(absl::StrContains(warning, "requirepass"));
  EXPECT_FALSE(absl::StrContains(warning, "hunter2"));
}

TEST_F(RedisDrift, UsersThatWereChangedDeletedOrAdded) {
  const auto listed = [](std::initializer_list<const char*> lines) {
    Reply reply = Reply::Array({});
    for (const char* line : lines) reply.items.push_back(Reply::Text(line));
    return ReadAclReply(reply);
  };
  const AclUsers configured = {{"app", {"on"}}, {"default", {"off"}}};
  UserDrift drift;
  drift.Observe(listed({"user app on sanitize-payload +get", "user default off", "user mainstay-peer on"}),
                configured);
  drift.Observe(listed({"user app on +get", "user default off", ""}), configured);
  EXPECT_TRUE(drift.Warnings().empty());
  drift.Observe(listed({"user app on +@all", "user guest on"}), configured);
  EXPECT_EQ(drift.changed(), (std::set<std::string>{"app", "default"}));
  ASSERT_EQ(drift.Warnings().size(), 2U);
  EXPECT_TRUE(absl::StrContains(drift.Warnings()[1], "guest"));
  drift.OnSet("app");
  drift.Observe(listed({"user app on +@all", "user default off"}), configured);
  EXPECT_TRUE(drift.Warnings().empty());
}

}  // namespace
}  // namespace mainstay::engine::redis
