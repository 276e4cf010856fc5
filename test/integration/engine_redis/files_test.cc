// Servers that die while their files are older than their memory: they come back with the newest data on
// disk, and never claim more than that.
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/engine/redis/passwords.h"
#include "test/integration/engine_redis/cluster.h"

namespace mainstay::engine::redis {
namespace {

using std::chrono::seconds;

const Parameters kAppendOnly = {{"save", ""}, {"appendonly", "yes"}};
const Parameters kDumps = {{"save", "3600 1"}};

void Set(Node& node, const std::string& prefix, int keys) {
  for (int i = 0; i < keys; ++i) ASSERT_EQ(node.Ask({"SET", absl::StrCat(prefix, i), "v"}), "OK");
}

void Apply(Node& node, const Parameters& parameters) {
  for (const auto& [name, value] : parameters) node.options.settings.parameters[name] = value;
  ASSERT_OK(node.engine->Configure(node.options.settings));
  ASSERT_OK(node.engine->Reload(In(seconds(5))));
}

void WaitFor(Node& node, const std::string& key, const std::string& value) {
  node.ProbeUntil([&](const auto&) { return node.Fact("persistence", key) == value; });
}

// Dies, is started again and judged: how far it says that it reaches.
LogEnd ComeBack(Cluster& c, Node& node, election::Epoch epoch) {
  node.KillServer();
  node.Probe();
  const auto end = node.engine->Freeze(c.MemoryOf(epoch), In(seconds(20)));
  EXPECT_OK(end);
  return end.ok() ? *end : LogEnd{};
}

int64_t Keys(Node& node) {
  int64_t keys = 0;
  const std::string text = node.Fact("keyspace", "db0");
  return absl::SimpleAtoi(InfoField(text, "keys").value_or("0"), &keys) ? keys : -1;
}

TEST(RedisFiles, SwitchingAppendonlyOnIsNoLossWhileItsFirstFileIsWritten) {
  Cluster c(kDumps);
  c.Open(0);
  Set(c[0], "k", 100);
  Apply(c[0], {{"save", "1 1"}});
  Set(c[0], "last", 1);
  WaitFor(c[0], "rdb_changes_since_last_save", "0");
  Apply(c[0], {{"rdb-key-save-delay", "1000000"}});  // 101 seconds for all of them
  Apply(c[0], {{"appendonly", "yes"}});
  WaitFor(c[0], "aof_rewrite_in_progress", "1");
  EXPECT_GT(ComeBack(c, c[0], 2).offset, 0u);
  EXPECT_EQ(Keys(c[0]), 101);
  EXPECT_EQ(c[0].Fact("persistence", "aof_enabled"), "1") << "switched on again";
}

TEST(RedisFiles, SwitchingAppendonlyOffIsNoLossBeforeTheFirstSave) {
  Cluster c(kAppendOnly);
  c.Open(0);
  Set(c[0], "k", 100);
  Apply(c[0], {{"save", "3600 1"}, {"appendonly", "no"}});
  EXPECT_GT(ComeBack(c, c[0], 2).offset, 0u);
  EXPECT_EQ(Keys(c[0]), 100);
  EXPECT_EQ(c[0].Fact("persistence", "aof_enabled"), "0");
}

// An append-only file of long ago, from before it was switched off, is not taken for the data of today.
TEST(RedisFiles, SwitchingAppendonlyOffAndOnAgainLoadsTheNewest) {
  Cluster c(kAppendOnly);
  c.Open(0);
  Set(c[0], "old", 10);
  Apply(c[0], {{"appendonly", "no"}, {"save", "1 1"}});
  c[0].Probe();
  Set(c[0], "new", 10);
  WaitFor(c[0], "rdb_changes_since_last_save", "0");
  c[0].KillServer();
  c[0].options.settings.parameters["appendonly"] = "yes";
  c[0].StartEngine();
  ASSERT_OK(c[0].engine->Freeze(c.MemoryOf(2), In(seconds(20))));
  EXPECT_EQ(Keys(c[0]), 20);
}

// b follows a under epoch 1 with `old` keys in its append-only file, is away while a takes 100 new ones, and
// is copied as a whole. Its append-only file with these is still being written when this returns.
void CopyAgain(Cluster& c, const Parameters& more) {
  c.Open(1);
  Set(c[0], "old", 20);
  c[1].ProbeUntil([&](const auto&) { return Keys(c[1]) == 20; });
  WaitFor(c[1], "aof_rewrite_in_progress", "0");
  for (const MonoTime until = In(seconds(7)); BootClock().Now() < until;) {
    c[1].Probe();
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
  }
  c[1].KillServer();
  Set(c[0], "new", 100);
  for (const auto& [name, value] : more) c[1].options.settings.parameters[name] = value;
  c[1].options.settings.parameters["rdb-key-save-delay"] = "1000000";
  c[1].StartEngine();
  c.FollowAndStream(c[1], c[0], 1);
  // (Valkey 9.1 makes the copy itself the new append-only file: it is complete at once.)
  WaitFor(c[1], "aof_enabled", "1");
  ASSERT_EQ(Keys(c[1]), 120);
}

TEST(RedisFiles, AFreshCopyIsOnDiskBeforeItsAppendOnlyFileIs) {
  Cluster c(kAppendOnly);
  CopyAgain(c, {});
  const uint64_t copied = c[1].Probe().offset;
  const LogEnd end = ComeBack(c, c[1], 2);
  EXPECT_EQ(Keys(c[1]), 120);
  EXPECT_LE(end.offset, copied);
  EXPECT_EQ(end.term, 1);
}

// Loaded from the socket, a copy is in memory alone: its
// old files are not of the position that it had reached.
TEST(RedisFiles, ACopyThatIsInMemoryAloneDoesNotCount) {
  Cluster c(kAppendOnly);
  CopyAgain(c, {{"repl-diskless-load", "swapdb"}});
  const LogEnd end = ComeBack(c, c[1], 2);
  EXPECT_EQ(Keys(c[1]), 20);
  const auto whole = c[0].Probe();
  EXPECT_LT(end.offset + 1000, whole.offset) << "it has 20 of 120 keys";
}

TEST(RedisFiles, AnOlderSaveClaimsNoMoreThanItHas) {
  Cluster c(Parameters{{"save", "1 1"}});
  c.Open(0);
  Set(c[0], "old", 10);
  WaitFor(c[0], "rdb_changes_since_last_save", "0");  // of a primary without replicas: it does not tell
  Apply(c[0], {{"save", ""}});
  c.FollowAndStream(c[1], c[0], 1);
  Set(c[0], "new", 100);
  c[1].ProbeUntil([&](const auto&) { return Keys(c[1]) == 110; });
  for (const MonoTime until = In(seconds(12)); BootClock().Now() < until;) {
    c[0].Probe();
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
  }
  const uint64_t other = c[1].Probe().offset;
  const LogEnd end = ComeBack(c, c[0], 2);
  EXPECT_EQ(Keys(c[0]), 10);
  EXPECT_LT(end.offset + 1000, other);
}

// WAIT sends bytes to the replicas that no file has. The replica's
// offset is noted after many of them, the primary's before.
// Fact: an append-only file reaches to its last mark (lib/engine/redis/text/position_marks.h) plus the whole
// commands behind it. Without a mark, it reaches to the offset noted with it plus the bytes since, which is
// inexact because the stream also has PING and REPLCONF GETACK.
TEST(RedisFiles, WhoHasOneWriteMoreReachesFurtherAfterManyWaits) {
  Cluster c(kAppendOnly);
  c.Open(1);
  const Canceller canceller;
  Connection client(&canceller);
  ASSERT_OK(client.Connect({c[0].options.socket, "", 0, "", ""}, In(seconds(2))));
  for (int i = 0; i < 100; ++i) {
    if (i == 2) c[0].Probe();  // writes a mark, as every half second
    ASSERT_OK(client.Call({"SET", absl::StrCat("k", i), "v"}, In(seconds(2))));
    ASSERT_OK(client.Call({"WAIT", "1", "1000"}, In(seconds(2))));
  }
  for (const MonoTime until = In(seconds(12)); BootClock().Now() < until;) {
    c[1].Probe();
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
  }
  const LogEnd without = ComeBack(c, c[1], 2);
  Set(c[0], "last", 1);
  const LogEnd with = ComeBack(c, c[0], 2);
  EXPECT_EQ(Keys(c[0]), 101);
  EXPECT_EQ(Keys(c[1]), 100);
  EXPECT_EQ(with.term, without.term);
  EXPECT_GT(with.offset, without.offset);
}

TEST(RedisFiles, WhoWritesTheMarksCanWriteNothingElse) {
  Cluster c(kAppendOnly);
  c.Open(0);
  const Options& o = c[0].options;
  const Canceller canceller;
  Connection agent(&canceller);
  ASSERT_OK(
      agent.Connect({o.socket, "", 0, kAgentUser, *LoadPassword(AgentPasswordPath(o))}, In(seconds(2))));
  EXPECT_OK(agent.Call(MarkPosition(1), In(seconds(2))));
  for (const Command& command : {Command{"SET", "x", "1"}, Command{"GET", "x"},
                                 Command{"EVAL", "return redis.call('SET', 'x', '1')", "0"},
                                 Command{"EVAL", "return redis.call('GET', KEYS[1])", "1", kProbeKey}})
    EXPECT_FALSE(agent.Call(command, In(seconds(2))).ok()) << command[0];
  EXPECT_EQ(Keys(c[0]), 0) << "there is no key";
}

TEST(RedisFiles, DamagedFilesAreNamedAndReplacedOnlyBesideAPrimary) {
  Cluster c(kAppendOnly);
  c.Open(1);
  Set(c[0], "k", 10);
  c[1].ProbeUntil([&](const auto&) { return Keys(c[1]) == 10; });
  WaitFor(c[1], "aof_rewrite_in_progress", "0");
  c[1].KillServer();
  const std::string folder = c[1].options.data_dir + "/appendonlydir";
  for (const auto& entry : std::filesystem::directory_iterator(folder))
    if (absl::StrContains(entry.path().string(), ".base.")) std::filesystem::remove(entry.path());
  const auto frozen = c[1].engine->Freeze(c.MemoryOf(1), In(seconds(5)));
  EXPECT_TRUE(absl::StrContains(frozen.status().message(), ".base.rdb is missing")) << frozen.status();
  EXPECT_TRUE(std::filesystem::exists(folder)) << "a person may still repair it";
  c.FollowAndStream(c[1], c[0], 1);
  EXPECT_EQ(Keys(c[1]), 10);
}

TEST(RedisFiles, ZerosThatAPowerCutLeftDoNotKeepTheServerFromStarting) {
  Cluster c(kAppendOnly);
  c.Open(0);
  Set(c[0], "k", 10);
  const uint64_t reached = c[0].Probe().offset;
  c[0].KillServer();
  const std::string file = c[0].options.data_dir + "/appendonlydir/appendonly.aof.1.incr.aof";
  ASSERT_TRUE(std::filesystem::exists(file));
  std::ofstream(file, std::ios::binary | std::ios::app) << "*2\r\n$3\r\nDE" << std::string(3000, '\0');
  EXPECT_LE(c[0].Probe().offset, reached + 1000);
  const auto frozen = c[0].engine->Freeze(c.MemoryOf(2), In(seconds(20)));
  ASSERT_OK(frozen);
  EXPECT_LE(frozen->offset, reached + 1000);
  EXPECT_EQ(Keys(c[0]), 10);
}

}  // namespace
}  // namespace mainstay::engine::redis
