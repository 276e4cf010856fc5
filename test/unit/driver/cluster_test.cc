// Three drivers in one process: what a cluster does by itself, whatever breaks. Times are simulated.
#include <gtest/gtest.h>

#include "lib/base/log.h"
#include "test/unit/driver/sim_cluster.h"

namespace mainstay::agent {
namespace {

using election::Name;
using std::chrono::milliseconds;
using std::chrono::seconds;

class Quiet : public ::testing::Environment {
  void SetUp() override { SetLogOptions({.level = LogLevel::kError, .format = LogFormat::kText, .fd = 2}); }
};
const auto* const kQuiet = ::testing::AddGlobalTestEnvironment(new Quiet);

TEST(Cluster, ThreeElectOneAndAllJoin) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitPrimary(seconds(30)).has_value()) << c.Dump();
  ASSERT_TRUE(c.WaitConverged(3, seconds(30))) << c.Dump();
  c.Load(seconds(5));
  EXPECT_GT(c.world().Acknowledged().size(), 1000U);
  const Name primary = c.Primary();
  EXPECT_EQ(c.driver(primary).board().Get()->leader, primary);
  for (const Name& n : Others(c, primary)) {
    EXPECT_EQ(c.driver(n).board().Get()->leader, primary) << n;
    EXPECT_EQ(c.driver(n).board().Get()->members.size(), 3U);
  }
}

TEST(ClusterDeathTest, AViolatedInvariantEndsTheAgent) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  Driver& primary = c.driver(c.Primary());
  // No input breaks an invariant, so the test must reach into the state.
  const_cast<election::State&>(primary.state()).permit_until += seconds(3600);
  EXPECT_EXIT(primary.Handle(election::Tick{}), ::testing::ExitedWithCode(5),
              "lasts longer than one renewal");
}

TEST(Cluster, AnIdleClusterStaysAsItIs) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  const uint64_t decided = c.driver(primary).journal().decided();
  const uint64_t turns = c.loop().turns();
  c.loop().RunFor(seconds(120));
  EXPECT_EQ(c.Primary(), primary);
  EXPECT_LE(c.driver(primary).journal().decided(), decided + 2) << c.Dump();
  // Turns of all three loops, with 100/s each from the
  // test's own watch of the lock: what is left must be few.
  EXPECT_LT((c.loop().turns() - turns) / 120 / 3, 100 + 40U);
}

TEST(Cluster, NodeDeathFailsOverByQuorum) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(2));
  const Name first = c.Primary();
  c.KillNode(first);
  const auto took = c.WaitPrimary(seconds(20), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, seconds(4)) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
  c.Load(seconds(2));
  c.StartAgent(first);
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(1));
  c.loop().RunFor(seconds(1));
  EXPECT_TRUE(c.HasAll(first));
  // Everybody knows when the changes were.
  const std::vector<election::HistoryEntry> told = c.driver(c.Primary()).board().Get()->history;
  ASSERT_EQ(told.size(), 2U);
  EXPECT_GT(told[0].unix_ms, 0);
  EXPECT_GE(told[1].unix_ms, told[0].unix_ms);
  for (const Name& n : c.names()) EXPECT_EQ(c.driver(n).board().Get()->history, told) << n;
}

TEST(Cluster, NodeDeathFailsOverFastInTheFastProfile) {
  SimCluster c({.fast = true});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(1));
  const Name first = c.Primary();
  c.KillNode(first);
  const auto took = c.WaitPrimary(seconds(20), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, milliseconds(1500)) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
}

TEST(Cluster, NodeDeathFailsOverByLeaseIfConfigured) {
  SimCluster c({.takeover = election::Takeover::kLease});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  c.KillNode(first);
  const auto took = c.WaitPrimary(seconds(30), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, seconds(12)) << c.Dump();
  EXPECT_GE(*took, seconds(7));
}

TEST(Cluster, DatabaseCrashFailsOverOnTheShimsEvidence) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(2));
  const Name first = c.Primary();
  c.node(first).fence->Crash();
  const auto took = c.WaitPrimary(seconds(20), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, milliseconds(500)) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

// A second before the next shim could tell.
TEST(Cluster, AKilledShimFailsOverBeforeTheNextOneIsThere) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(2));
  const Name first = c.Primary();
  c.node(first).fence->End();
  const auto took = c.WaitPrimary(seconds(20), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, milliseconds(500)) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
  c.node(first).fence->ComeBack();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

// Without a sync set a backend could acknowledge a write after the evidence: nobody is told then.
TEST(Cluster, AKilledShimIsNoEvidenceWithoutASyncSet) {
  SimCluster c({.durability = election::Durability::kAsync});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  c.node(first).fence->End();
  EXPECT_FALSE(c.WaitPrimary(milliseconds(700), first).has_value()) << c.Dump();
  c.node(first).fence->ComeBack();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

TEST(Cluster, AloneDatabaseCrashIsReopenedInPlace) {
  SimCluster c({.members = 1});
  c.StartAll();
  ASSERT_TRUE(c.WaitPrimary(seconds(30)).has_value()) << c.Dump();
  c.loop().RunFor(seconds(3));
  c.node("a").fence->Crash();
  ASSERT_TRUE(c.loop().RunUntilTrue(milliseconds(1500), [&] { return c.Primary() == "a"; })) << c.Dump();
}

TEST(Cluster, LockDownForAllFailsafeKeepsThePrimary) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  for (const Name& n : c.names()) c.node(n).store->Set({.delay_max = Duration(0), .down = true});
  for (int i = 0; i < 30; ++i) {
    c.Load(seconds(1));
    ASSERT_EQ(c.Primary(), primary) << i << "\n" << c.Dump();
  }
  EXPECT_EQ(c.driver(primary).board().Get()->lock.health, rpc::LockHealth::kUnreachable);
  for (const Name& n : c.names()) c.node(n).store->Set({});
  c.loop().RunFor(seconds(10));
  EXPECT_EQ(c.Primary(), primary);
  EXPECT_EQ(c.driver(primary).board().Get()->lock.health, rpc::LockHealth::kOk);
}

TEST(Cluster, LockDownAndAMemberGoneStopsInTime) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  for (const Name& n : c.names()) c.node(n).store->Set({.delay_max = Duration(0), .down = true});
  for (const Name& n : Others(c, primary)) c.StopAgent(n);
  ASSERT_TRUE(c.loop().RunUntilTrue(seconds(8), [&] { return c.world().Writable().empty(); })) << c.Dump();
}

TEST(Cluster, UnknownAnswersOfTheLockAreSurvived) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  lease::Faults faults;
  faults.unknown_before = 0.15;
  faults.unknown_after = 0.15;
  for (const Name& n : c.names()) c.node(n).store->Set(faults);
  for (int i = 0; i < 10; ++i) {
    c.Load(seconds(5));
    const Name primary = c.Primary();
    if (i % 3 == 2 && !primary.empty()) c.node(primary).fence->Crash();
  }
  for (const Name& n : c.names()) c.node(n).store->Set({});
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
}

TEST(Cluster, AFrozenAgentIsFencedByItsShimAndReplaced) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  c.Freeze(first);
  c.Load(seconds(20));
  EXPECT_EQ(c.node(first).fence->fenced(), 1);
  const Name second = c.Primary();
  EXPECT_NE(second, first);
  ASSERT_NE(second, "") << c.Dump();
  EXPECT_TRUE(c.HasAll(second));
}

// Of the primary's agent: the same term goes on, and nothing is killed.
void RestartsUnnoticed(const SimCluster::Options& options, Duration down) {
  SimCluster c(options);
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  const election::Epoch epoch = c.driver(first).state().view->epoch;
  c.StopAgent(first);
  c.Load(down);
  c.StartAgent(first);
  c.Load(seconds(5));
  EXPECT_TRUE(c.WaitConverged(3, seconds(30))) << c.Dump();
  EXPECT_EQ(c.Primary(), first) << c.Dump();
  EXPECT_EQ(c.node(first).fence->fenced(), 0);
  EXPECT_EQ(c.node(first).fence->kills(), 0);
  EXPECT_EQ(c.driver(first).state().view->epoch, epoch) << "the same term";
  EXPECT_TRUE(c.HasAll(c.Primary()));
}

TEST(Cluster, AnAgentRestartLeavesTheDatabaseAlone) { RestartsUnnoticed({}, milliseconds(500)); }

// Seen on a busy machine: the lock and the database had answered before the
// shim did, so the agent did not know that the fence still stood, held its
// own record for a lease, and the shim killed a healthy database meanwhile.
TEST(Cluster, AnAgentRestartWaitsForItsShimsWord) {
  RestartsUnnoticed({.fast = true, .durability = election::Durability::kAsync, .shim_late = milliseconds(50)},
                    milliseconds(300));
}

TEST(Cluster, AHungDatabaseIsReplaced) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(1));
  const Name first = c.Primary();
  c.world().Hang(first, true);
  const auto took = c.WaitPrimary(seconds(30), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, seconds(6)) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

TEST(Cluster, AHungEngineThreadStopsNeitherFenceNorFailover) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  c.node(first).engine_worker->Hang(true);
  c.world().Hang(first, true);  // one that answers would stay
  const auto took = c.WaitPrimary(seconds(30), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_GE(c.node(first).fence->kills(), 1) << "killed past the worker\n" << c.Dump();
  EXPECT_TRUE(c.driver(first).engine_runner().stuck());
  c.node(first).engine_worker->Hang(false);
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

TEST(Cluster, AnIsolatedPrimaryStopsAndReturns) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  for (const Name& n : Others(c, first)) c.Cut(first, n, true);
  c.node(first).store->Set({.delay_max = Duration(0), .down = true});
  c.Load(seconds(15));
  const Name second = c.Primary();
  ASSERT_NE(second, "") << c.Dump();
  EXPECT_NE(second, first);
  for (const Name& n : Others(c, first)) c.Cut(first, n, false);
  c.node(first).store->Set({});
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  EXPECT_TRUE(c.HasAll(c.Primary()));
}

}  // namespace
}  // namespace mainstay::agent
