// Problems on their way from the members to `mainstay status`: ids, silence, older agents and hung members.
#include "agent/ctl/problem_list.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/ctl/archive_line.h"
#include "agent/ctl/risks.h"
#include "lib/problem/cluster.h"
#include "lib/rpc/wire/convert.h"

namespace mainstay::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// b is the primary, and a its replica.
class ProblemList : public ::testing::Test {
 protected:
  ProblemList() {
    a_.engine = "postgresql";
    a_.leader = "b";
    a_.database.state = election::DbState::kRunning;
    b_ = a_;
    a_.member = "a";
    a_.role = election::Role::kReplica;
    a_.database.streaming_from = b_.member = "b";
    b_.role = election::Role::kPrimary;
    b_.database.writable = true;
  }
  Cluster Ask(bool older = false) {
    v1::GetClusterReply reply;
    for (const rpc::StatusView* member : {&a_, &b_}) {
      v1::AgentView* view = reply.add_members();
      view->set_member(member->member);
      view->set_link(v1::AGENT_LINK_UP);
      v1::Status* status = reply.add_statuses();
      rpc::ToProto(*member, BootClock().Now(), 1, false, status);
      if (older) status->clear_problems();
    }
    return FromCoordinator(std::move(reply));
  }
  std::vector<std::string> Ids(bool older = false) {
    std::vector<std::string> out;
    for (const v1::Problem& p : ListProblems(Ask(older))) out.push_back(p.member() + " " + p.id());
    return out;
  }

  rpc::StatusView a_, b_;
};

TEST_F(ProblemList, NamesEachProblemOnce) {
  EXPECT_EQ(ProblemLines(Ask(), true), "");
  rpc::Warn(&a_, problem::kDiskSpace, "full");
  b_.database.pending_restart = {"port"};
  EXPECT_THAT(Ids(), ElementsAre("a member.disk-space", "b settings.restart-pending"));
  EXPECT_THAT(Ids(true), ElementsAre("a member.older-agent", "b settings.restart-pending"));
  EXPECT_THAT(ProblemLines(Ask(), false), HasSubstr("Ids         member.disk-space;"));
}

TEST_F(ProblemList, ASilencedProblemPassesTheCheckButIsShown) {
  rpc::Warn(&a_, problem::kDiskSpace, "full");
  a_.database.pending_restart = {"port"};
  a_.silence = {"member.disk-space", "settings.restart-pending", "cluster.paused"};
  EXPECT_THAT(Ask().warnings, IsEmpty());
  EXPECT_THAT(Risks(Ask()), IsEmpty());
  EXPECT_THAT(ProblemLines(Ask(), false), HasSubstr("Silenced    member.disk-space on a: full"));
  EXPECT_THAT(ProblemLines(Ask(), false), HasSubstr("cluster.paused on a: not reported now"));
  rpc::Warn(&b_, problem::kDiskSpace, "full");
  EXPECT_THAT(Ask().warnings, ElementsAre("b: full")) << "b has not silenced it";
}

TEST_F(ProblemList, ThePrimarysObstacleToAFailoverFailsTheCheckThoughAReplicaStreams) {
  b_.members.resize(2);
  b_.members[0].name = "a";
  b_.members[1].name = "b";
  ASSERT_THAT(Risks(Ask()), IsEmpty());
  b_.failover_obstacle = "no synchronous replica streams and answers";
  EXPECT_THAT(Risks(Ask()), ElementsAre("No failover now: no synchronous replica streams and answers."));
  EXPECT_THAT(Ids(), ElementsAre("b cluster.no-failover"));
  b_.silence = {"cluster.no-failover"};
  EXPECT_THAT(Risks(Ask()), IsEmpty());
  b_.silence = {"cluster.paused"};
  b_.paused = true;
  EXPECT_THAT(Risks(Ask()), IsEmpty());
}

TEST_F(ProblemList, AHungFormerPrimaryDoesNotSpeakForTheCluster) {
  a_.database.writable = true;
  a_.archive = std::make_shared<rpc::ArchiveView>();
  rpc::Warn(&a_, problem::kOperationHangs, "hangs");
  const Cluster cluster = Ask();
  EXPECT_EQ(StateText(cluster.members.at("a")), "hung");
  EXPECT_THAT(cluster.warnings, ElementsAre("a: hangs"));
  EXPECT_EQ(ArchiveOf(cluster), nullptr);
}

}  // namespace
}  // namespace mainstay::ctl
