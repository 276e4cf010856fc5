// What an administrator asks of a running cluster. Times are simulated.
#include <gtest/gtest.h>

#include "test/unit/driver/sim_cluster.h"

namespace mainstay::agent {
namespace {

using election::AdminStatus;
using election::Name;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Cluster, SwitchoverThereAndBack) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  for (int i = 0; i < 6; ++i) {
    const Name from = c.Primary();
    const Name to = Others(c, from)[static_cast<size_t>(i % 2)];
    const MonoTime begin = c.loop().Now();
    const rpc::AdminAnswer answer = c.Ask(from, rpc::AdminVerb::kSwitchover, to);
    EXPECT_TRUE(answer.status == AdminStatus::kDone || answer.status == AdminStatus::kAccepted)
        << rpc::ToString(answer.status) << " " << answer.message << "\n"
        << c.Dump();
    ASSERT_TRUE(c.loop().RunUntilTrue(seconds(10), [&] { return c.Primary() == to; })) << c.Dump();
    EXPECT_LE(c.loop().Now() - begin, milliseconds(500)) << i;
    ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
    c.Load(milliseconds(200));
  }
  c.loop().RunFor(seconds(1));
  for (const Name& n : c.names()) EXPECT_TRUE(c.HasAll(n)) << n;
}

TEST(Cluster, WithoutASourceNothingIsPromotedOrDemoted) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  for (const auto& [verb, why] : {std::pair(rpc::AdminVerb::kPromote, "never followed"),
                                  std::pair(rpc::AdminVerb::kDemote, "no source")}) {
    const rpc::AdminAnswer answer = c.Ask(c.Primary(), verb);
    EXPECT_EQ(answer.status, AdminStatus::kRefused);
    EXPECT_NE(answer.message.find(why), std::string::npos) << answer.message;
  }
  EXPECT_TRUE(c.world().Write(c.Primary()));
}

TEST(Cluster, SwitchoverToAStrangerIsRefusedAndSaysWhy) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  const rpc::AdminAnswer answer = c.Ask(primary, rpc::AdminVerb::kSwitchover, "zz");
  EXPECT_EQ(answer.status, AdminStatus::kRefused);
  EXPECT_NE(answer.message.find("zz"), std::string::npos) << answer.message;
  EXPECT_EQ(c.Primary(), primary);
}

TEST(Cluster, PauseAndResume) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kPause).status, AdminStatus::kDone);
  EXPECT_TRUE(c.driver(primary).board().Get()->paused);
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kResume).status, AdminStatus::kDone);
  EXPECT_FALSE(c.driver(primary).board().Get()->paused);
}

TEST(AdminRequests, TheOutcomeAtTheDeadlineIsUnknown) {
  SimLoop loop;
  AdminRequests requests(
      &loop, [](const auto&) {}, [](const auto&, const auto&) {});
  std::vector<bool> unknown;
  for (const char* id : {"fails", "hangs"}) {
    requests.Submit({.id = id, .deadline = loop.Now() + seconds(1)},
                    [&](const rpc::AdminAnswer& a) { unknown.push_back(a.unknown); });
  }
  requests.Answer("fails", AdminStatus::kFailed, "no");
  loop.RunFor(seconds(2));
  EXPECT_EQ(unknown, (std::vector{false, true}));
}

TEST(AdminRequests, ACollidingIdDoesNotTakeTheAnswerOfTheFirst) {
  SimLoop loop;
  int begun = 0;
  AdminRequests requests(
      &loop, [&](const auto&) { ++begun; }, [](const auto&, const auto&) {});
  const rpc::AdminCommand command{.id = "id", .deadline = loop.Now() + seconds(1)};
  std::vector<AdminStatus> first, second;
  requests.Submit(command, [&](const rpc::AdminAnswer& a) { first.push_back(a.status); });
  requests.Submit(command, [&](const rpc::AdminAnswer& a) { second.push_back(a.status); });
  requests.Answer("id", AdminStatus::kDone, "");
  loop.RunFor(seconds(2));
  EXPECT_EQ(begun, 1);
  EXPECT_EQ(first, std::vector{AdminStatus::kDone});
  EXPECT_EQ(second, std::vector{AdminStatus::kRefused});
}

TEST(Cluster, FenceKeepsAMemberDownAndUnfenceBringsItBack) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  const Name standby = Others(c, primary)[0];
  const rpc::AdminAnswer answer = c.Ask(standby, rpc::AdminVerb::kFence);
  EXPECT_TRUE(answer.status == AdminStatus::kAccepted || answer.status == AdminStatus::kDone);
  ASSERT_TRUE(c.loop().RunUntilTrue(seconds(5), [&] { return !c.world().Running(standby); })) << c.Dump();
  c.loop().RunFor(seconds(30));
  EXPECT_FALSE(c.world().Running(standby));
  EXPECT_EQ(c.Primary(), primary);
  EXPECT_EQ(c.Ask(standby, rpc::AdminVerb::kUnfence).status, AdminStatus::kDone);
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
}

TEST(Cluster, RestartReinitAndReloadGoToTheEngine) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const Name primary = c.Primary();
  const Name standby = Others(c, primary)[0];
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kRestart).status, AdminStatus::kDone);
  EXPECT_EQ(c.Ask(standby, rpc::AdminVerb::kRestart, primary).status, AdminStatus::kRefused);
  EXPECT_EQ(c.Ask(standby, rpc::AdminVerb::kReload).status, AdminStatus::kDone);
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kReinit).status, AdminStatus::kRefused);
  EXPECT_EQ(c.Ask(standby, rpc::AdminVerb::kReinit).status, AdminStatus::kDone);
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  // Nothing is prepared there: the database is not even stopped.
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kRestoreData).status, AdminStatus::kRefused);
  EXPECT_EQ(c.Primary(), primary);
  EXPECT_EQ(c.Ask(primary, rpc::AdminVerb::kBackup).status, AdminStatus::kRefused);  // none are configured
}

}  // namespace
}  // namespace mainstay::agent
