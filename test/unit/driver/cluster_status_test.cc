// Three drivers in one process: what their status claims, against what is so. Times are simulated.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/driver/status_warnings.h"
#include "lib/problem/backup.h"
#include "lib/problem/cluster.h"
#include "test/unit/driver/sim_cluster.h"

namespace mainstay::agent {
namespace {

using election::Name;
using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::vector<std::string> WarningsOf(SimCluster& c, const Name& name) {
  return rpc::Warnings(*c.driver(name).board().Get());
}

void Reinstall(SimCluster& c) {
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  for (const Name& n : c.names()) c.KillNode(n);
  for (const Name& n : c.names()) c.world().Wipe(n);
}

TEST(Status, AReinstallOnEmptyVolumesNamesTheOldLockAndBeginsOnceItIsDeleted) {
  SimCluster c({});
  ASSERT_NO_FATAL_FAILURE(Reinstall(c));
  c.StartAll();
  EXPECT_FALSE(c.WaitPrimary(seconds(60)).has_value()) << "the volumes may only be mounted wrongly";
  for (const Name& n : c.names()) {
    EXPECT_THAT(WarningsOf(c, n), Contains(AllOf(HasSubstr("of which no member has data"),
                                                 HasSubstr("or empty the lock's directory"))));
  }
  const rpc::AdminAnswer answer = c.Ask("a", rpc::AdminVerb::kFailover, "", seconds(1));
  EXPECT_THAT(answer.message, HasSubstr("a has no data"));

  ViewExtras extras;
  extras.lock = "configmap:db/pg-mainstay";
  rpc::StatusView view;
  FillWarnings(c.driver("a").state(), {}, extras, c.loop().Now(), &view);
  EXPECT_THAT(rpc::Warnings(view), Contains(HasSubstr("run `kubectl delete -n db configmap pg-mainstay`")));

  c.lock().Delete();
  ASSERT_TRUE(c.WaitConverged(3, seconds(90))) << c.Dump();
  c.loop().RunFor(seconds(10));
  EXPECT_TRUE(c.world().Write(c.Primary()));
  for (const Name& n : c.names()) EXPECT_THAT(WarningsOf(c, n), IsEmpty()) << n;
}

TEST(Status, DeletingTheOldLockBeginsNothingWhileAMemberThatMayHaveDataIsAway) {
  SimCluster c({});
  ASSERT_NO_FATAL_FAILURE(Reinstall(c));
  c.StartAgent("a");
  c.StartAgent("b");
  c.loop().RunFor(seconds(30));
  EXPECT_THAT(WarningsOf(c, "a"), Contains(HasSubstr("no member that answers has data. Start c.")));
  c.lock().Delete();
  EXPECT_FALSE(c.WaitPrimary(seconds(120)).has_value()) << c.Dump();
}

TEST(Status, WithoutAPrimaryTheFirstFailureToOpenIsToldWhole) {
  SimCluster c({});
  c.StartAgent("a");
  const auto warnings = [&](const char* operation, const char* leader) {
    ViewExtras extras;
    extras.failure = {operation, "give a time", 1};
    rpc::StatusView view;
    view.leader = leader;
    FillWarnings(c.driver("a").state(), {}, extras, c.loop().Now(), &view);
    return rpc::Warnings(view);
  };
  EXPECT_THAT(warnings("found", ""), Contains(HasSubstr("creating the cluster failed: give a time")));
  EXPECT_THAT(warnings("follow", ""), Not(Contains(HasSubstr("give a time"))));
  EXPECT_THAT(warnings("promote", "b"), Not(Contains(HasSubstr("give a time"))));
}

TEST(Status, ACauseThatHasItsOwnWarningIsToldOnce) {
  SimCluster c({});
  c.StartAgent("a");
  c.loop().RunFor(seconds(1));
  const std::string cause = "the volume has the data of another server";
  election::State state = c.driver("a").state();
  state.db.empty = false;
  state.attempt.verdict = "local freeze failed: " + cause;
  engine::Details details;
  problem::Add(&details.problems, problem::kConfigRefused, cause);
  ViewExtras extras;
  extras.failure = {"freeze", cause, 28};
  rpc::StatusView view;
  FillWarnings(state, details, extras, c.loop().Now(), &view);
  EXPECT_THAT(rpc::Warnings(view), Contains(HasSubstr(cause)).Times(1));
  EXPECT_THAT(rpc::Warnings(view), Contains(HasSubstr("see the warning below")).Times(2));
}

TEST(Status, AMemberThatHasSeenAnotherClustersRecordSaysWhatItWaitsFor) {
  SimCluster c({});
  c.StartAgent("a");
  const auto warnings = [&](election::LockView lock) {
    election::State state = c.driver("a").state();
    state.db.empty = false;
    state.foreign = true;
    state.lock = lock;
    rpc::StatusView view;
    FillWarnings(state, {}, {}, c.loop().Now(), &view);
    return rpc::Warnings(view);
  };
  EXPECT_THAT(warnings(election::LockView::kDamaged), Contains(HasSubstr("delete the lock and restart")));
  EXPECT_THAT(warnings(election::LockView::kAbsent), Contains(HasSubstr("restart this agent")));
}

TEST(Status, ASilentDatabaseThatSurvivesKillsIsHung) {
  SimCluster c({});
  c.StartAgent("a");
  const auto hung = [&](election::Verdict verdict) {
    election::State state = c.driver("a").state();
    state.db.state = election::DbState::kRunning;
    state.db.verdict = verdict;
    ViewExtras extras;
    extras.failure = {"kill", "no answer in time", 2};
    rpc::StatusView view;
    FillWarnings(state, {}, extras, c.loop().Now(), &view);
    return problem::Has(view.problems, problem::kHung);
  };
  EXPECT_TRUE(hung(election::Verdict::kUnknown));
  EXPECT_FALSE(hung(election::Verdict::kOk)) << "only the shim is silent";
}

TEST(Status, OnlyTheLocksHolderReportsTheArchive) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  ViewExtras extras;  // as an archiver leaves them that hangs on its volume
  extras.backups.archive = std::make_shared<rpc::ArchiveView>();
  problem::Add(&extras.backups.problems, problem::kArchiveBehind, "behind");
  problem::Add(&extras.backups.problems, problem::kDumpFailed, "failed");
  for (const Name& n : c.names()) {
    const rpc::StatusView view =
        BuildView(c.driver(n).state(), c.driver(n).journal(), {}, extras, c.loop().Now());
    EXPECT_EQ(view.archive != nullptr, n == c.Primary());
    EXPECT_EQ(problem::Has(view.problems, problem::kArchiveBehind), n == c.Primary());
    EXPECT_TRUE(problem::Has(view.problems, problem::kDumpFailed)) << "standbys make the dumps";
  }
}

TEST(Status, OnlyAStandbyThatTheServerListsIsCalledSynchronous) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  c.loop().RunFor(seconds(10));
  Driver& primary = c.driver(c.Primary());
  const std::vector<Name> standbys = Others(c, c.Primary());
  const auto synchronous = [&](const engine::Details& details) {
    std::vector<Name> out;
    for (const auto& m : BuildView(primary.state(), primary.journal(), details, {}, c.loop().Now()).members)
      if (m.sync) out.push_back(m.name);
    return out;
  };
  engine::Details details = c.node(c.Primary()).engine->LastDetails();
  ASSERT_EQ(synchronous(details), standbys);
  details.replicas[0].sync = false;
  details.replicas.pop_back();
  EXPECT_THAT(synchronous(details), IsEmpty());
}

TEST(Status, TwoAgentsThatCannotReachEachOtherSaySoUntilTheyCan) {
  SimCluster c({});
  c.StartAll();
  ASSERT_TRUE(c.WaitConverged(3, seconds(60))) << c.Dump();
  const std::vector<Name> standbys = Others(c, c.Primary());
  const auto warns = Contains(HasSubstr("cannot reach the agent of " + standbys[1]));
  c.Cut(standbys[0], standbys[1], true);
  c.loop().RunFor(seconds(30));
  EXPECT_THAT(WarningsOf(c, standbys[0]), Not(warns));
  c.loop().RunFor(seconds(45));
  EXPECT_THAT(WarningsOf(c, standbys[0]), warns);
  c.Cut(standbys[0], standbys[1], false);
  c.loop().RunFor(seconds(5));
  EXPECT_THAT(WarningsOf(c, standbys[0]), IsEmpty());
}

}  // namespace
}  // namespace mainstay::agent
