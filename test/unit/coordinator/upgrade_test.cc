// The health and the plans of a cluster around a major upgrade.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "lib/coordinator/plan.h"
#include "test/unit/coordinator/a_fleet.h"

namespace mainstay::coordinator {
namespace {

class UpgradedCluster : public ::testing::Test {
 protected:
  // c is held. The members know their lock's directory by different paths.
  void SetUp() override {
    for (const char* name : {"a", "b", "c"}) {
      ReportStatus(&fleet_, Healthy("pg", name, "a", 5), At(0), [](v1::Status* s) {
        s->mutable_upgrade()->set_state(v1::UPGRADE_STATE_HOLDING);
        s->mutable_upgrade()->set_held("c");
        s->mutable_database()->set_system_id("new");
        s->add_history()->mutable_time()->set_seconds(1000);
        if (s->member() != "c") return;
        s->mutable_lock()->set_where("file:/another/path");
        s->mutable_database()->set_system_id("old");
        s->mutable_database()->set_former_data(true);
        s->mutable_database()->set_state(v1::DB_STATE_STOPPED);
        s->mutable_database()->clear_streaming_from();
      });
    }
  }
  v1::Plan Make(AdminVerb verb) {
    PlanRequest ask{.verb = verb};
    ask.meta.set_id("0123456789");
    const absl::StatusOr<v1::Plan> plan = MakePlan(ask, fleet_.Now(kPg, At(0)), 2);
    EXPECT_TRUE(plan.ok()) << plan.status();
    return plan.value_or(v1::Plan());
  }
  std::string Requests(AdminVerb verb) {
    const v1::Plan plan = Make(verb);
    std::string out;
    for (const v1::Step& step : plan.steps()) {
      if (!step.verb().empty())
        absl::StrAppend(&out, out.empty() ? "" : " ", step.verb(), "@", step.member());
    }
    return out;
  }

  Fleet fleet_;
};

TEST_F(UpgradedCluster, IsOneHealthyCluster) {
  const v1::ClusterSummary s = fleet_.Summary(kPg, At(0));
  EXPECT_EQ(s.health(), v1::CLUSTER_HEALTH_OK) << s.problem();
  EXPECT_EQ(s.members_up(), 3);
  EXPECT_EQ(s.upgrade().state(), v1::UPGRADE_STATE_HOLDING);
  EXPECT_TRUE(fleet_.Members(kPg, At(0)).at(2).held());
}

TEST_F(UpgradedCluster, EachRequestGoesToItsMember) {
  EXPECT_EQ(Requests(AdminVerb::kUpgrade), "Upgrade@a");
  EXPECT_EQ(Requests(AdminVerb::kCheckUpgrade), "CheckUpgrade@b");
  EXPECT_EQ(Requests(AdminVerb::kFinishUpgrade), "FinishUpgrade@a");
  EXPECT_EQ(Requests(AdminVerb::kUndoUpgrade), "UndoUpgrade@a");
  EXPECT_EQ(Make(AdminVerb::kUndoUpgrade).steps(2).kind(), v1::STEP_KIND_WAIT_LEADER);
  EXPECT_EQ(Requests(AdminVerb::kRestart), "Restart@b Switchover@a Restart@a");
}

TEST_F(UpgradedCluster, ARehearsalMayTakeMinutesAndHaveALongReport) {
  PlanRun run(Make(AdminVerb::kCheckUpgrade));
  ASSERT_EQ(run.Advance(fleet_.Now(kPg, At(0)), At(0)).kind, Next::Kind::kAsk);
  const MonoTime later = At(0) + std::chrono::minutes(5);
  run.Answered(absl::UnavailableError("the connection broke"), later);
  ASSERT_EQ(run.Advance(fleet_.Now(kPg, later), later + std::chrono::seconds(1)).kind, Next::Kind::kAsk);
  const std::string report(5000, 'r');
  run.Answered(rpc::AdminAnswer{election::AdminStatus::kDone, report}, later);
  run.Advance(fleet_.Now(kPg, later), later);
  EXPECT_EQ(run.plan().message(), report);
}

}  // namespace
}  // namespace mainstay::coordinator
