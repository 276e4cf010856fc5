// A member that is told to end, by a signal or with its pod. Times are simulated.
#include <gtest/gtest.h>

#include "test/unit/driver/sim_cluster.h"

namespace mainstay::agent {
namespace {

using election::Name;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Cluster, ShutdownHandsOver) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(1));
  const Name first = c.Primary();
  EXPECT_FALSE(c.driver(first).HandedOver());
  c.driver(first).Handle(election::ShutdownAsked{});
  ASSERT_TRUE(c.loop().RunUntilTrue(seconds(3), [&] { return c.driver(first).HandedOver(); })) << c.Dump();
  const auto took = c.WaitPrimary(seconds(3), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, milliseconds(500));
  EXPECT_TRUE(c.HasAll(c.Primary()));
}

TEST(Cluster, AnEndingPodHandsOverAndARestartedContainerComesBack) {
  SimCluster c({.audit = true});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.Load(seconds(1));
  const Name first = c.Primary();
  c.node(first).fence->NotifyEnding();
  const auto took = c.WaitPrimary(seconds(3), first);
  ASSERT_TRUE(took.has_value()) << c.Dump();
  EXPECT_LE(*took, milliseconds(500));
  EXPECT_TRUE(c.HasAll(c.Primary()));
  const std::vector<std::string> ended = {R"("action":"pod.end")", R"("stage":"completed")"};
  EXPECT_TRUE(c.loop().RunUntilTrue(seconds(1), [&] { return c.Audited(first, ended) == 1; })) << c.Dump();
  // A replica has nothing to hand over: its database is stopped at once, so that the container ends.
  const Name second = c.Primary();
  Name replica;
  for (const Name& n : c.names())
    if (n != first && n != second) replica = n;
  c.node(replica).fence->NotifyEnding();
  ASSERT_TRUE(c.loop().RunUntilTrue(seconds(2), [&] { return !c.world().Running(replica); })) << c.Dump();
  EXPECT_EQ(c.node(replica).fence->shutdowns(), 1);
  EXPECT_EQ(c.Audited(replica, ended), 1);
  // Both containers were only restarted: new shims, the same agents.
  c.node(first).fence->ComeBack();
  c.node(replica).fence->ComeBack();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  EXPECT_EQ(c.Primary(), second);
  EXPECT_EQ(c.Audited(first, ended), 1);
  EXPECT_EQ(c.Audited(replica, ended), 1);
}

// One member is down already: the next one waits for it, and no longer than its grace period allows.
TEST(Cluster, AnEndingPodWaitsUntilTheOthersAreWell) {
  SimCluster c({.audit = true});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  std::vector<Name> replicas;
  for (const Name& n : c.names())
    if (n != c.Primary()) replicas.push_back(n);
  c.StopAgent(replicas[0]);
  c.loop().RunFor(seconds(10));
  c.node(replicas[1]).fence->NotifyEnding(c.loop().Now() + seconds(72));
  c.loop().RunFor(seconds(30));
  EXPECT_TRUE(c.world().Running(replicas[1])) << c.Dump();
  EXPECT_EQ(c.Audited(replicas[1], {R"("action":"pod.end")", "it waits for " + replicas[0]}), 1);
  c.StartAgent(replicas[0]);
  EXPECT_TRUE(c.loop().RunUntilTrue(seconds(20), [&] { return !c.world().Running(replicas[1]); }))
      << c.Dump();
  EXPECT_EQ(c.Audited(replicas[1], {R"("action":"pod.end")", R"("stage":"failed")"}), 0);
  // That one does not come back. The primary waits, and hands over in time all the same.
  c.KillNode(replicas[1]);
  c.loop().RunFor(seconds(10));
  const Name primary = c.Primary();
  const MonoTime stop_at = c.loop().Now() + seconds(72);
  c.node(primary).fence->NotifyEnding(stop_at);
  c.loop().RunFor(seconds(40));
  EXPECT_EQ(c.Primary(), primary) << c.Dump();
  EXPECT_TRUE(c.WaitPrimary(seconds(40), primary).has_value()) << c.Dump();
  EXPECT_LT(c.loop().Now(), stop_at);
}

// The handover has stopped the database, and nobody asks this member for anything any more.
TEST(Cluster, PodTerminationCompletesWithNothingLeftToStop) {
  SimCluster c({.members = 1, .audit = true});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(1, seconds(60))) << c.Dump();
  c.node("a").fence->NotifyEnding();
  ASSERT_TRUE(c.loop().RunUntilTrue(seconds(5), [&] { return c.driver("a").HandedOver(); })) << c.Dump();
  EXPECT_FALSE(c.world().Running("a"));
  EXPECT_EQ(c.Audited("a", {R"("action":"pod.end")", R"("stage":"completed")"}), 1);
  EXPECT_EQ(c.node("a").fence->shutdowns(), 0);
}

// The shim goes with its database (no --term-wait), before the lock is given up.
TEST(Cluster, PodTerminationCompletesWithoutTheShim) {
  SimCluster c({.audit = true});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name first = c.Primary();
  c.node(first).fence->NotifyEnding();
  c.world().Kill(first);
  c.node(first).fence->Connect(false);
  ASSERT_TRUE(c.WaitPrimary(seconds(15), first).has_value()) << c.Dump();
  const std::vector<std::string> ended = {R"("action":"pod.end")", R"("stage":"completed")"};
  EXPECT_TRUE(c.loop().RunUntilTrue(seconds(1), [&] { return c.Audited(first, ended) == 1; })) << c.Dump();
  EXPECT_EQ(c.node(first).fence->shutdowns(), 0);  // there is no shim that could be asked
  c.node(first).fence->ComeBack();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  EXPECT_EQ(c.Audited(first, ended), 1);
}

}  // namespace
}  // namespace mainstay::agent
