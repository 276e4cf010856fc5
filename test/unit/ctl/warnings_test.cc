// What `mainstay status` warns of, and what `mainstay why` keeps in sight.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/ctl/cluster.h"
#include "agent/ctl/render_status.h"
#include "agent/ctl/render_why.h"
#include "agent/ctl/risks.h"

namespace mainstay::ctl {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

// Two members that take writes; `leader` leads.
Cluster TwoThatTakeWrites(const char* engine, const char* leader) {
  v1::GetClusterReply reply;
  for (const char* name : {"a", "b"}) {
    v1::AgentView* view = reply.add_members();
    view->set_member(name);
    view->set_link(v1::AGENT_LINK_UP);
    v1::Status* status = reply.add_statuses();
    status->set_cluster("shop");
    status->set_member(name);
    status->set_engine(engine);
    status->set_leader(leader);
    status->set_node(name);
    status->set_zone("east");
    status->mutable_database()->set_writable(true);
  }
  return FromCoordinator(std::move(reply));
}

TEST(Warnings, TwoPrimariesAreReported) {
  EXPECT_THAT(TwoThatTakeWrites("postgresql", "a").warnings,
              Contains(HasSubstr("more than one member says that it accepts writes: a, b")));
}

TEST(Warnings, MembersOfOneZoneAreNamed) {
  for (const char* engine : {"postgresql", "redis", "rabbitmq"}) {
    const std::string text = RenderStatus(TwoThatTakeWrites(engine, "a"), /*colours=*/false);
    EXPECT_THAT(text, HasSubstr("a, b share the zone east"));
    EXPECT_THAT(text, Not(HasSubstr("share the node")));
  }
}

TEST(Warnings, BrokersAllTakeWrites) {
  EXPECT_THAT(TwoThatTakeWrites("rabbitmq", "a").warnings, Not(Contains(HasSubstr("accepts writes"))));
}

TEST(Warnings, BrokersKeepRunningWithoutALeader) {
  const Cluster cluster = TwoThatTakeWrites("rabbitmq", "");
  EXPECT_THAT(cluster.warnings, Contains(HasSubstr("no maintenance leader")));
  EXPECT_THAT(cluster.warnings, Not(Contains(HasSubstr("no writes are accepted"))));
  EXPECT_THAT(TwoThatTakeWrites("postgresql", "").warnings, Contains(HasSubstr("no writes are accepted")));
}

TEST(Warnings, AMaintenanceLeaderThatOnlyOthersNameHasExaminedNothing) {
  const auto risks = [](const char* leader_for_b) {
    v1::GetClusterReply reply;
    for (const char* name : {"a", "b"}) {
      v1::AgentView* view = reply.add_members();
      view->set_member(name);
      view->set_link(v1::AGENT_LINK_UP);
      v1::Status* status = reply.add_statuses();
      status->set_member(name);
      status->set_engine("rabbitmq");
      status->set_leader(*name == 'a' ? "b" : leader_for_b);
      status->mutable_broker()->set_state("running");
    }
    return Risks(FromCoordinator(std::move(reply)));
  };
  EXPECT_THAT(risks("b"), ::testing::IsEmpty());
  EXPECT_THAT(risks("a"), Contains(HasSubstr("the maintenance leader is changing")));
}

TEST(Why, RetriesDoNotPushTheCauseOutOfSight) {
  std::vector<MemberDecision> decisions;
  const auto add = [&](const char* member, const char* row, int64_t epoch) {
    v1::Decision d;
    d.set_row(row);
    d.set_epoch(epoch);
    d.mutable_time()->set_seconds(static_cast<int64_t>(decisions.size()));
    decisions.push_back({member, d});
  };
  add("a", "token.grant", 0);
  for (int i = 0; i < 30; ++i) add("a", "replica.follow", 2);
  add("b", "replica.follow", 2);
  FoldRepeats(&decisions);
  KeepLast(&decisions, 3);
  const std::string text = RenderDecisions(decisions, false);
  EXPECT_THAT(text, HasSubstr("a  token.grant\n"));
  EXPECT_THAT(text, HasSubstr("a  epoch 2  replica.follow  (30 times)\n"));
  EXPECT_THAT(text, HasSubstr("b  epoch 2  replica.follow\n"));
}

}  // namespace
}  // namespace mainstay::ctl
