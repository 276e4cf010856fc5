// What a member's agent does with its own broker.
#include "lib/rabbitmq/cluster/plan/member.h"

#include <gtest/gtest.h>

namespace mainstay::rabbitmq::cluster {
namespace {

using Did = MemberAction::Kind;

struct AMember {
  AMember() {
    own.facts.heard = true;
    own.facts.name = "n2";
    own.facts.node = "rabbit@h2";
    own.facts.disk = "d2";
    own.facts.broker = Broker::kStopped;
    own.cluster_plan_known = true;
    own.cluster_plan = ClusterPlan{.epoch = 1, .cluster_id = "C"};
    own.cluster_plan->members = {{.name = "n1", .node = "rabbit@h1", .disk = "d1"},
                                 {.name = "n2", .node = "rabbit@h2", .disk = "d2"},
                                 {.name = "n3", .node = "rabbit@h3", .disk = "d3"}};
  }
  AMember& Blank() {
    own.facts.blank = true;
    return *this;
  }
  AMember& Data() {
    own.facts.marker = "C";
    return *this;
  }
  AMember& Running() {
    Data();
    own.facts.broker = Broker::kReady;
    own.facts.start = "run";
    own.facts.cluster_id = "C";
    own.facts.critical_known = true;
    return *this;
  }
  AMember& Token(const std::string& request_id) {
    own.facts.request_id = request_id;
    own.cluster_plan->token =
        rabbitmq::cluster::Token{.name = "n2", .disk = "d2", .start = "run", .request_id = "w"};
    return *this;
  }
  std::string Row() const { return Decide(own).row; }
  Did What() const { return Decide(own).kind; }
  ClusterPlan& mem() { return *own.cluster_plan; }
  MemberInput own;
};

TEST(Start, AMemberWithDataStartsRegardlessOfThePlan) {
  AMember m;
  m.Data();
  EXPECT_EQ(m.What(), Did::kStart);
  m.own.cluster_plan.reset();
  EXPECT_EQ(m.What(), Did::kStart);
  m.own.cluster_plan_known = false;
  EXPECT_EQ(m.What(), Did::kStart);
}

TEST(Start, ABlankOneWaitsWithoutAClusterPlan) {
  AMember m;
  m.Blank();
  EXPECT_EQ(m.Row(), "wait.turn");
  m.own.cluster_plan.reset();
  EXPECT_EQ(m.Row(), "wait.leader");
  m.own.cluster_plan_known = false;
  EXPECT_EQ(m.Row(), "wait.memory");
}

TEST(Start, ABlankOneJoinsTheMembersWhenItIsItsTurn) {
  AMember m;
  m.Blank();
  m.mem().Find("n2")->state = MemberState::kJoining;
  EXPECT_EQ(m.Row(), "start.join");
  EXPECT_EQ(Decide(m.own).join, (std::vector<std::string>{"rabbit@h1", "rabbit@h3"}));
  EXPECT_EQ(Decide(m.own).begun, DataOrigin::kJoin);
  m.own.facts.disk = "another";
  EXPECT_EQ(m.Row(), "wait.turn");
}

TEST(Start, ABlankMemberBootstrapsOnlyWhenConfirmedAndWithoutAClusterId) {
  AMember m;
  m.Blank();
  m.own.cluster_plan = ClusterPlan{.epoch = 1};
  m.mem().bootstrap = Bootstrap{.name = "n2", .disk = "d2", .nonce = "x"};
  EXPECT_EQ(m.Row(), "wait.founder");
  m.mem().bootstrap->confirmed = true;
  EXPECT_EQ(m.Row(), "start.found");
  m.mem().bootstrap->name = "n1";
  EXPECT_EQ(m.Row(), "wait.founder");
  m.mem().bootstrap->name = "n2";
  m.mem().cluster_id = "C";
  EXPECT_EQ(m.Row(), "wait.turn");
}

TEST(Start, AnUnconfirmedJoinIsWipedAndRepeated) {
  AMember m;
  m.own.facts.begun = DataOrigin::kJoin;
  m.mem().Find("n2")->state = MemberState::kJoining;
  EXPECT_EQ(m.What(), Did::kWipe);
  m.own.cluster_plan_known = false;
  EXPECT_EQ(m.Row(), "wait.memory");
  m.own.cluster_plan_known = true;
  m.mem().Find("n2")->state = MemberState::kMember;
  EXPECT_EQ(m.What(), Did::kStart);
}

TEST(Start, ConfirmedDataAreNeverWiped) {
  AMember m;
  m.Data();
  m.own.facts.begun = DataOrigin::kJoin;
  m.mem().members.clear();
  EXPECT_EQ(m.What(), Did::kStart);
}

TEST(Start, DataOfAnotherClusterStayDown) {
  AMember m;
  m.own.facts.marker = "B";
  EXPECT_EQ(m.Row(), "stay.foreign");
}

TEST(Start, ARemovedMembersDataStayDown) {
  AMember m;
  m.Data();
  m.mem().forgotten.push_back({"n2", "d2"});
  EXPECT_EQ(m.Row(), "stay.forgotten");
}

TEST(Start, AForcedBootIsTakenOnce) {
  AMember m;
  m.Data();
  m.mem().force_boot = NamedDisk{"n2", "d2"};
  EXPECT_EQ(m.What(), Did::kForceBoot);
  m.own.forced = true;
  EXPECT_EQ(m.What(), Did::kStart);
}

TEST(Run, ASecondClusterGetsNoClients) {
  AMember m;
  m.Running();
  m.own.facts.cluster_id = "B";
  EXPECT_EQ(m.What(), Did::kNothing);
  EXPECT_FALSE(Decide(m.own).in_service);
  m.own.facts.cluster_id = "C";
  EXPECT_TRUE(Decide(m.own).in_service);
}

// Definitions that were exported from another cluster have its id, and an import makes it this one's.
TEST(Run, TheClusterIdIsRestoredWhenTheMembersMatchThePlan) {
  AMember m;
  m.Running();
  m.own.facts.cluster_id = "theirs";
  m.own.facts.nodes = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  EXPECT_EQ(m.What(), Did::kSetIdentity);
  EXPECT_TRUE(Decide(m.own).in_service);
  m.mem().members.push_back(
      {.name = "n4", .node = "rabbit@h4", .disk = "d4", .state = MemberState::kJoining});
  EXPECT_EQ(m.What(), Did::kSetIdentity) << "whoever joins meanwhile";
  // A person reset it: a cluster of its own.
  m.own.facts.nodes = {"rabbit@h2"};
  EXPECT_EQ(m.Row(), "second");
  m.own.facts.nodes = {"rabbit@h1", "rabbit@h2", "rabbit@h3", "rabbit@h9"};
  EXPECT_EQ(m.Row(), "second");
  m.own.facts.nodes = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  m.own.facts.marker = "";
  EXPECT_EQ(m.Row(), "second");
}

TEST(Run, AForcedBootIsTakenWhileItWaitsForAMajority) {
  AMember m;
  m.Running();
  m.mem().force_boot = NamedDisk{"n2", "d2"};
  EXPECT_EQ(m.What(), Did::kNothing);
  m.own.facts.khepri = m.own.facts.minority = true;
  EXPECT_EQ(m.What(), Did::kForceBoot);
  m.own.facts.minority = false;
  m.own.facts.broker = Broker::kStarting;
  EXPECT_EQ(m.What(), Did::kForceBoot);
  m.own.forced = true;
  EXPECT_EQ(m.What(), Did::kNothing);
  m.own.facts.broker = Broker::kReady;
  m.own.facts.nodes = {"rabbit@h2"};
  EXPECT_EQ(m.What(), Did::kQueuesAlone);
  m.own.queues_alone = true;
  EXPECT_EQ(m.What(), Did::kNothing);
}

TEST(Run, StopsWhenTheOthersWentOnWithoutIt) {
  AMember m;
  m.Running();
  m.own.facts.khepri = true;
  m.own.facts.broker = Broker::kStarting;
  m.mem().forgotten.push_back({"n2", "d2"});
  EXPECT_EQ(m.What(), Did::kNothing) << "on record with that disk";
  m.mem().members.pop_back();
  m.mem().members.pop_back();
  EXPECT_EQ(m.What(), Did::kStop);
  EXPECT_FALSE(Decide(m.own).in_service);
}

TEST(Run, LosingTheClusterPlanStopsNothing) {
  AMember m;
  m.Running();
  m.own.cluster_plan.reset();
  EXPECT_EQ(m.What(), Did::kNothing);
  m.own.cluster_plan_known = false;
  EXPECT_EQ(m.What(), Did::kNothing);
  EXPECT_TRUE(Decide(m.own).in_service);
}

TEST(Run, IsMarkedOnceItIsSeenInTheCluster) {
  AMember m;
  m.Running();
  m.own.facts.marker = "";
  EXPECT_EQ(m.What(), Did::kMark);
  EXPECT_EQ(Decide(m.own).marker, "C");
}

TEST(MemberToken, DrainsThenStops) {
  AMember m;
  m.Running().Token("w");
  EXPECT_EQ(m.What(), Did::kDrain);
  m.own.facts.draining = true;
  EXPECT_EQ(m.What(), Did::kStop);
}

TEST(MemberToken, HealsAPartitionWithoutADrain) {
  AMember m;
  m.Running().Token("");
  m.mem().token->request_id = "";
  EXPECT_EQ(m.What(), Did::kStop);
  m.own.facts.request_id = "w";
  m.own.facts.restart_kind = RestartKind::kDrain;
  m.own.facts.draining = true;
  EXPECT_EQ(m.What(), Did::kStop) << "a fence must not keep the partition";
}

// RabbitMQ calls itself drained before the first leader has moved.
TEST(MemberToken, StopsWhenItsQueuesAreLedElsewhere) {
  AMember m;
  m.Running().Token("w");
  m.own.facts.draining = true;
  m.own.facts.leads = 3;
  m.own.draining_for = std::chrono::seconds(5);
  EXPECT_EQ(m.Row(), "token.draining");
  m.own.facts.leads = 0;
  EXPECT_EQ(m.What(), Did::kStop);
  m.own.facts.leads = 3;
  m.own.draining_for = kDrainTime;
  EXPECT_EQ(m.What(), Did::kStop) << "waited for ever";
}

TEST(MemberToken, IsVoidForAnEarlierRequestRunOrDisk) {
  AMember m;
  m.Running().Token("w2");
  EXPECT_EQ(m.What(), Did::kNothing);
  m.Token("w");
  m.own.facts.start = "next run";
  EXPECT_EQ(m.What(), Did::kNothing);
  m.own.facts.start = "run";
  m.own.facts.disk = "another";
  EXPECT_EQ(m.What(), Did::kNothing);
}

TEST(MemberToken, IsNotUsedWhenSomebodyElseWentDownMeanwhile) {
  AMember m;
  m.Running().Token("w");
  m.own.facts.critical = {"queue 'orders'"};
  EXPECT_EQ(m.What(), Did::kRetryRequest);
  m.own.facts.draining = true;
  m.own.facts.nodes = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  m.own.facts.running = {"rabbit@h1", "rabbit@h2"};
  EXPECT_EQ(m.What(), Did::kRetryRequest);
  m.own.facts.request_id = "new";
  m.own.drained_here = true;
  EXPECT_EQ(m.What(), Did::kRevive);
}

TEST(MemberToken, ADrainedNodeIsCriticalByItself) {
  AMember m;
  m.Running().Token("w");
  m.own.facts.nodes = m.own.facts.running = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  m.own.facts.draining = true;
  m.own.facts.critical = {"queue 'orders'"};
  EXPECT_EQ(m.What(), Did::kStop);
}

TEST(MemberRemoval, DrainsWaitsStopsAndStaysDown) {
  AMember m;
  m.Running();
  m.mem().removal = rabbitmq::cluster::Removal{.name = "n2", .disk = "d2"};
  EXPECT_EQ(m.What(), Did::kDrain);
  m.own.facts.draining = true;
  EXPECT_EQ(m.Row(), "removal.wait");
  m.mem().removal->step = RemovalStep::kStop;
  EXPECT_EQ(m.What(), Did::kStop);
  m.own.facts.broker = Broker::kStopped;
  EXPECT_EQ(m.Row(), "stay.removed");
}

TEST(MemberRemoval, ServesWhileItsReplicasAreMovedFirst) {
  AMember m;
  m.Running();
  m.mem().removal = rabbitmq::cluster::Removal{.name = "n2", .disk = "d2", .step = RemovalStep::kShrink};
  EXPECT_EQ(m.What(), Did::kNothing);
}

// Without its process the other one would pause, and could not take it out.
TEST(MemberRemoval, OneOfTwoKeepsItsProcessUntilRemoved) {
  AMember m;
  m.Running();
  m.mem().members.pop_back();
  m.mem().removal = rabbitmq::cluster::Removal{.name = "n2", .disk = "d2", .step = RemovalStep::kStop};
  EXPECT_EQ(m.What(), Did::kStopApp);
  m.own.facts.broker = Broker::kPaused;
  EXPECT_EQ(m.What(), Did::kNothing);
  m.mem().removal.reset();
  m.mem().members.pop_back();
  m.mem().forgotten = {{"n2", "d2"}};
  EXPECT_EQ(m.What(), Did::kStop);
}

TEST(MemberRemoval, DoesNotStopForACancelledRemoval) {
  AMember m;
  m.Running();
  m.own.facts.declined = "w";
  m.mem().removal =
      rabbitmq::cluster::Removal{.name = "n2", .disk = "d2", .step = RemovalStep::kStop, .id = "w"};
  EXPECT_EQ(m.What(), Did::kNothing);
  m.mem().removal->id = "of another request";
  EXPECT_EQ(m.What(), Did::kStop);
}

TEST(MemberDrain, StaysDrainedUntilTheRequestIsCancelled) {
  AMember m;
  m.Running().Token("w");
  m.own.facts.restart_kind = RestartKind::kDrain;
  m.own.facts.nodes = m.own.facts.running = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  EXPECT_EQ(m.What(), Did::kDrain);
  m.own.facts.draining = m.own.drained_here = true;
  EXPECT_EQ(m.Row(), "token.hold");
  m.own.facts.request_id = "";
  EXPECT_EQ(m.What(), Did::kRevive);
}

// Drained it holds no replica: while another is down it serves.
TEST(MemberDrain, ServesWhileAnotherIsDown) {
  AMember m;
  m.Running().Token("w");
  m.own.facts.restart_kind = RestartKind::kDrain;
  m.own.facts.draining = m.own.drained_here = true;
  m.own.facts.nodes = {"rabbit@h1", "rabbit@h2", "rabbit@h3"};
  m.own.facts.running = {"rabbit@h1", "rabbit@h2"};
  EXPECT_EQ(m.What(), Did::kRetryRequest);
  m.own.facts.request_id = "new";
  EXPECT_EQ(m.What(), Did::kRevive);
}

TEST(MemberReinit, ThrowsItsDataAwayOnceItIsOut) {
  AMember m;
  m.Data();
  m.own.facts.request_id = "w";
  m.own.facts.restart_kind = RestartKind::kReinitialize;
  EXPECT_EQ(m.What(), Did::kStart);  // a member on record: its data count
  m.mem().members.pop_back();
  m.mem().members.pop_back();
  m.mem().forgotten = {{"n2", "d2"}};
  EXPECT_EQ(m.Row(), "wipe.anew");
  m.own.facts.blank = true;  // the wiping ended in the middle
  EXPECT_EQ(m.Row(), "wipe.anew");
  m.own.facts.blank = false;
  m.mem().forgotten.clear();  // a cluster plan written anew
  EXPECT_EQ(m.Row(), "wipe.anew");
  m.own.cluster_plan_known = false;
  EXPECT_NE(m.What(), Did::kWipe);
  m.own.cluster_plan_known = true;
  m.own.facts.request_id = "";
  EXPECT_NE(m.What(), Did::kWipe);
}

TEST(MemberReinit, NeverOfAnotherClusterAndNeverUnasked) {
  AMember m;
  m.Data();
  m.own.facts.request_id = "w";
  m.own.facts.restart_kind = RestartKind::kReinitialize;
  m.mem().members.pop_back();
  m.mem().members.pop_back();
  m.own.facts.marker = "D";
  EXPECT_NE(m.What(), Did::kWipe);
  m.Data();
  m.mem().forgotten = {{"n2", "d2"}};
  m.own.facts.restart_kind = RestartKind::kRestart;
  EXPECT_NE(m.What(), Did::kWipe);
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
