// The health and the plans of a cluster that follows a source.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "lib/coordinator/plan.h"
#include "test/unit/coordinator/a_fleet.h"

namespace mainstay::coordinator {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class FollowingCluster : public ::testing::Test {
 protected:
  void SetUp() override { Report(); }
  void Report(const Edit& edit = nullptr) {
    now_ += std::chrono::milliseconds(1);
    for (const char* name : {"a", "b", "c"})
      ReportStatus(&fleet_, Following("pg", name, leader_, epoch_), now_, edit);
  }
  absl::StatusOr<v1::Plan> Make(PlanRequest ask) {
    ask.meta.set_id("0123456789");
    ask.meta.set_expected_epoch(epoch_);
    return MakePlan(ask, fleet_.Now(kPg, now_), 2);
  }
  // Runs the plan with agents that obey, and returns its last message.
  std::string RunToItsEnd(const PlanRequest& ask) {
    const absl::StatusOr<v1::Plan> plan = Make(ask);
    if (!plan.ok()) return plan.status().ToString();
    for (const v1::Step& step : plan->steps()) EXPECT_THAT(step.message(), Not(HasSubstr("primary")));
    PlanRun run(*plan);
    for (int round = 0; round < 20; ++round) {
      const Next next = run.Advance(fleet_.Now(kPg, now_), now_);
      if (next.kind != Next::Kind::kAsk) continue;
      last_ = next.question.command;
      asked_.push_back(absl::StrCat(MethodOf(last_.verb), " ", next.question.member));
      run.Answered(rpc::AdminAnswer{election::AdminStatus::kDone, "as asked"}, now_);
      if (rpc::RowOf(last_.verb).target == rpc::VerbRow::kNewPrimary) {
        leader_ = leader_ == "a" ? "b" : "a";
        ++epoch_;
      }
      Report();
    }
    EXPECT_EQ(run.plan().state(), v1::STEP_STATE_DONE) << run.plan().DebugString();
    return run.plan().message();
  }

  Fleet fleet_;
  MonoTime now_ = At(0);
  std::string leader_ = "a";
  int64_t epoch_ = 5;
  std::vector<std::string> asked_;
  rpc::AdminCommand last_;
};

TEST_F(FollowingCluster, IsHealthyWhileItStreams) {
  v1::ClusterSummary s = fleet_.Summary(kPg, now_);
  EXPECT_EQ(s.health(), v1::CLUSTER_HEALTH_OK) << s.problem();
  EXPECT_EQ(s.leader(), "a");
  EXPECT_TRUE(s.following());
  EXPECT_EQ(s.source(), "old:5432");
  Report([](v1::Status* status) { status->mutable_source()->set_streaming(false); });
  s = fleet_.Summary(kPg, now_);
  EXPECT_EQ(s.health(), v1::CLUSTER_HEALTH_DEGRADED);
  EXPECT_EQ(s.problem(), "a is not streaming from the source");
  Report([](v1::Status* status) { status->mutable_source()->set_handed_over(true); });
  EXPECT_THAT(fleet_.Summary(kPg, now_).problem(), HasSubstr("waits for the promotion of the source"));
  fleet_.Failed(AddressOf("pg", "a"), "gone");
  EXPECT_THAT(fleet_.Summary(kPg, now_).problem(), HasSubstr("no reachable member is the standby leader"));
}

TEST_F(FollowingCluster, MembersThatMissedThePromotionDoNotCount) {
  ReportStatus(&fleet_, Healthy("pg", "c", "", 6), now_);
  EXPECT_FALSE(fleet_.Summary(kPg, now_).following());
}

TEST_F(FollowingCluster, PlansDoNotWaitForWrites) {
  EXPECT_EQ(RunToItsEnd({.verb = AdminVerb::kRestart}), "restarted: b, c, a; standby leader b, epoch 6");
  EXPECT_THAT(asked_, ElementsAre("Restart b", "Restart c", "Switchover a", "Restart a"));
  EXPECT_EQ(RunToItsEnd({.verb = AdminVerb::kSwitchover}), "a is standby leader now, epoch 7");
  EXPECT_EQ(RunToItsEnd({.verb = AdminVerb::kFailover}), "b is standby leader now, epoch 8");
  EXPECT_EQ(RunToItsEnd({.verb = AdminVerb::kRestart, .members = {"b"}, .in_place = true}),
            "restarted: b; standby leader b, epoch 8");
}

TEST_F(FollowingCluster, RefusesBackupAndRestore) {
  Report([](v1::Status* status) { status->mutable_archive(); });
  for (const AdminVerb verb : {AdminVerb::kBackup, AdminVerb::kPrepareRestore}) {
    const absl::Status status = Make({.verb = verb, .restore_ms = 1}).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(status.ToString(), HasSubstr("pg follows a source"));
  }
}

TEST_F(FollowingCluster, PromoteAndDemoteGoToTheHolder) {
  EXPECT_EQ(RunToItsEnd({.verb = AdminVerb::kPromote, .source_stopped = true}), "as asked");
  EXPECT_TRUE(last_.source_stopped && !last_.accept_loss && !last_.dry_run);
  RunToItsEnd({.verb = AdminVerb::kDemote, .accept_loss = true});
  EXPECT_TRUE(last_.accept_loss);
  EXPECT_THAT(asked_, ElementsAre("Promote a", "Demote a"));
}

}  // namespace
}  // namespace mainstay::coordinator
