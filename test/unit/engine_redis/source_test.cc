// What a cluster beside an outside source concludes from the servers' answers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/engine/redis/conf/site_users.h"
#include "lib/engine/redis/info/history.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/info/stream_gate.h"
#include "lib/engine/redis/info/versions.h"

namespace mainstay::engine::redis {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(RedisSource, HistoriesPartWhereAnIdEnded) {
  const ReplicationFacts old{.replid = "x", .offset = 500};
  const ReplicationFacts promoted{.replid = "y", .replid2 = "x", .offset = 900, .second_offset = 401};
  const ReplicationFacts rival{.replid = "z", .replid2 = "x", .offset = 700, .second_offset = 451};
  EXPECT_EQ(SharedOffset(old, {.replid = "x", .offset = 800}), 500);
  EXPECT_EQ(SharedOffset(old, promoted), 400);
  EXPECT_EQ(SharedOffset(promoted, old), 400);
  EXPECT_EQ(SharedOffset(promoted, rival), 400);
  EXPECT_EQ(SharedOffset(old, {.replid = "restarted", .offset = 500}), std::nullopt);
}

TEST(RedisSource, ForksLastOnlyWhileTheChainIsUnbroken) {
  const ReplicationFacts z{.replid = "z", .replid2 = "y", .offset = 900, .second_offset = 701};
  const Forks forks = ForksOf(z, "y", {{"x", 400}});
  EXPECT_EQ(forks, (Forks{{"x", 400}, {"y", 700}}));
  EXPECT_EQ(ParseForks(FormatForks(forks)), forks);
  EXPECT_EQ(SharedOffset({.replid = "x", .offset = 500}, z, forks), 400);
  EXPECT_EQ(ForksOf(z, "z", forks), forks);
  EXPECT_EQ(ForksOf(z, "w", {{"x", 400}}), (Forks{{"y", 700}}));
  EXPECT_THAT(ForksOf({.replid = "restarted"}, "z", forks), IsEmpty());
}

TEST(RedisSource, AStreamResumesOnlyWithinHistoryAndBacklog) {
  const ReplicationFacts source{.replid = "y",
                                .replid2 = "x",
                                .offset = 900,
                                .second_offset = 401,
                                .backlog_active = true,
                                .backlog_first = 301};
  for (const auto& [replid, offset] : {std::pair("y", 900), {"x", 400}, {"x", 300}})
    EXPECT_TRUE(CanResume(source, replid, offset)) << replid << offset;
  for (const auto& [replid, offset] : {std::pair("y", 901), {"x", 401}, {"x", 299}, {"?", 400}})
    EXPECT_FALSE(CanResume(source, replid, offset)) << replid << offset;
}

TEST(RedisSource, AReplicaMustKnowTheFormatsOfItsPrimary) {
  const auto redis = [](const char* text) { return ParseVersion(false, text); };
  const auto valkey = [](const char* text) { return ParseVersion(true, text); };
  EXPECT_TRUE(CanReplicate(redis("8.8.0"), redis("6.2.6")));
  EXPECT_TRUE(CanReplicate(redis("7.0.1"), redis("7.0.15")));
  EXPECT_FALSE(CanReplicate(redis("7.0.15"), redis("7.2.0")));
  EXPECT_TRUE(CanReplicate(valkey("9.1.0"), redis("7.2.11")));
  EXPECT_FALSE(CanReplicate(valkey("9.1.0"), redis("7.4.0")));
  EXPECT_FALSE(CanReplicate(redis("8.8.0"), valkey("9.0.0")));
}

TEST(RedisSource, TheTokenReadsBack) {
  const Shown shown{"c1",
                    2,
                    {.id = "ab", .following = true, .turn = 3, .successor = "cd", .end = 77},
                    "z",
                    {{"x", 4}, {"y", 7}}};
  const auto listed = [](const Shown& s) {
    return NamedValues{{kShownUser, absl::StrJoin(ShownRules(s), " ")}};
  };
  EXPECT_EQ(ReadShown(listed(shown)), shown);
  EXPECT_EQ(ReadShown(listed({"c1", 0, {}})), (Shown{"c1", 0, {}}));
  EXPECT_EQ(ReadShown({{kShownUser, "off -@all"}}), std::nullopt);
}

TEST(RedisSource, EveryPasswordMustWorkOnTheOtherSide) {
  const Logins there = ReadLogins({{"same", "on #a"},
                                   {"rotating", "on #a #b"},
                                   {"open", "on nopass"},
                                   {"gone", "on #a"},
                                   {"disabled", "off #a"},
                                   {"mainstay-site", "on #a"},
                                   {"any", "on #a"}});
  const Logins here = ReadLogins({{"same", "on #b #a"},
                                  {"rotating", "on #a #b !b"},
                                  {"open", "on nopass #a"},
                                  {"gone", "on #a reset"},
                                  {"any", "on #b nopass"}});
  const LoginGaps gaps = CompareLogins(there, here);
  EXPECT_THAT(gaps.missing, ElementsAre("gone"));
  EXPECT_THAT(gaps.other_password, ElementsAre("rotating"));
  EXPECT_THAT(gaps.need_password, ElementsAre("open"));
}

TEST(RedisSource, AFollowingSiteIsNoReplica) {
  const auto info =
      ParseInfo("# Replication\r\nrole:master\r\nconnected_slaves:1\r\nslave0:ip=" + FormatSiteHost("ab") +
                ",port=0,state=online,offset=0,lag=0\r\nmaster_replid:" + std::string(40, 'a') +
                "\r\nmaster_repl_offset:5\r\n");
  ASSERT_TRUE(info.ok()) << info.status();
  EXPECT_THAT(info->replication->replicas, IsEmpty());
  EXPECT_EQ(info->replication->connected_replicas, 0);
  EXPECT_THAT(info->replication->sites, ElementsAre(FormatSiteHost("ab")));
}

TEST(RedisSource, TheStreamStopsBeforeAnUnknownCommand) {
  const std::string bad = "*1\r\n$7\r\nxsecret\r\n", mark(40, 'm');
  const std::string good = "*1\r\n$4\r\nPING\r\n\n*3\r\n$3\r\nset\r\n$0\r\n\r\n$17\r\n" + bad + "\r\n";
  for (const std::string& head : {std::string("+CONTINUE id\r\n"), "+FULLRESYNC id 1\r\n\n\n$17\r\n" + bad,
                                  "+FULLRESYNC id 1\r\n$EOF:" + mark + "\r\n" + bad + mark}) {
    const std::string fine = head + good;
    for (size_t cut = 0; cut <= fine.size(); ++cut) {
      StreamGate gate({"ping", "set"});
      ASSERT_EQ(gate.Pass(fine.substr(0, cut)), cut);
      ASSERT_TRUE(gate.stop().ok()) << gate.stop();
      ASSERT_EQ(gate.Pass(absl::StrCat(fine.substr(cut), bad, good)), fine.size() - cut) << head << cut;
      ASSERT_THAT(std::string(gate.stop().message()), ::testing::HasSubstr("(xse...)"));
      ASSERT_EQ(gate.Pass(good), 0U);
    }
  }
}

}  // namespace
}  // namespace mainstay::engine::redis
