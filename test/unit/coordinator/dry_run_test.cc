// The coordinator passes the dry run of a promotion to the cluster's agent.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/coordinator/coordinator_api.h"
#include "agent/runtime/base/asio_loop.h"
#include "test/unit/coordinator/a_fleet.h"
#include "test/unit/rpc/fake_agent_api.h"

namespace mainstay::agent {
namespace {

using election::AdminStatus;

class DryRun : public ::testing::Test {
 protected:
  DryRun() {
    auto status = std::make_shared<v1::Status>(coordinator::Following("pg", "a", "a", 5));
    status->mutable_lock()->mutable_remaining()->set_seconds(3600);
    fleet_.AddAgent(server_->address(), "");
    fleet_.OnStatus(server_->address(), status, loop_.Now());
    planner_.Lead(true);
  }
  absl::StatusOr<coordinator::PlanStatus> Promote(AdminStatus status, const std::string& message) {
    agent_.on_submit = [=](const rpc::AdminCommand&, const auto& done) { done({status, message}); };
    coordinator::PlanRequest ask{.verb = rpc::AdminVerb::kPromote, .source_stopped = true};
    ask.meta.set_id("0123456789");
    ask.meta.set_dry_run(true);
    v1::ClusterRef cluster;
    cluster.set_name("pg");
    api_.Change(cluster, ask, [this](absl::StatusOr<coordinator::PlanStatus> seen) {
      answer_ = std::move(seen);
      loop_.Stop();
    });
    loop_.RunFor(std::chrono::seconds(30));
    return answer_;
  }

  rpc::FakeAgentApi agent_{"a"};
  std::unique_ptr<rpc::Server> server_ = rpc::Serve(&agent_);
  AsioLoop loop_;
  coordinator::Fleet fleet_;
  rpc::AdminForward forward_{rpc::SameTls(nullptr)};
  Planner planner_{{.loop = &loop_,
                    .fleet = &fleet_,
                    .forward = &forward_,
                    .may_change = [] { return absl::OkStatus(); },
                    .records = false}};
  CoordinatorApi api_{{.loop = &loop_, .fleet = &fleet_, .planner = &planner_, .forward = &forward_}};
  absl::StatusOr<coordinator::PlanStatus> answer_ = absl::DeadlineExceededError("no answer");
};

TEST_F(DryRun, ShowsTheAgentsAnswerAndChangesNothing) {
  const auto seen = Promote(AdminStatus::kDone, "the cluster could be promoted now");
  ASSERT_TRUE(seen.ok()) << seen.status();
  EXPECT_EQ(seen->plan.details(), "the cluster could be promoted now\n");
  EXPECT_TRUE(planner_.Plans(coordinator::kPg).empty());
  ASSERT_THAT(agent_.commands(), testing::SizeIs(1));
  EXPECT_TRUE(agent_.commands()[0].dry_run && agent_.commands()[0].source_stopped);
  EXPECT_THAT(agent_.commands()[0].id, testing::Not(testing::HasSubstr("0123456789")));
}

TEST_F(DryRun, IsRefusedIfTheAgentRefuses) {
  EXPECT_EQ(Promote(AdminStatus::kRefused, "the source accepts writes").status(),
            absl::FailedPreconditionError("refused by a: the source accepts writes"));
}

}  // namespace
}  // namespace mainstay::agent
