// What people see of work on a cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/rabbitmq/clustered_node.h"
#include "agent/rabbitmq/output_warnings.h"
#include "agent/rabbitmq/pod.h"

namespace mainstay::agent {
namespace {

using rabbitmq::cluster::MaintainerStatus;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(Work, NothingIsSaidOfAMemberThatRuns) {
  MaintainerStatus s;
  s.own_row = "run";
  s.own_sentence = "runs";
  s.cluster_plan = rabbitmq::cluster::ClusterPlan();
  EXPECT_THAT(WorkSentences(s), IsEmpty());
}

TEST(Work, EachStepOfARepairIsNamed) {
  MaintainerStatus s;
  s.cluster_plan = rabbitmq::cluster::ClusterPlan();
  s.cluster_plan->repair = rabbitmq::cluster::Repair{"c", "d9", rabbitmq::cluster::RepairStep::kGrow};
  s.sentence = "queue 'q' gets a replica on c";
  s.own_row = "wait.turn";
  s.own_sentence = "no data: waiting for its turn";
  s.trouble = "no answer";
  EXPECT_THAT(WorkSentences(s), ElementsAre("repairing c, step 3 of 5: adding its queue replicas",
                                            "leader: queue 'q' gets a replica on c",
                                            "here: no data: waiting for its turn", "trouble: no answer"));
}

TEST(Work, NamesTheRestartTokenHolder) {
  MaintainerStatus s;
  s.cluster_plan = rabbitmq::cluster::ClusterPlan();
  s.cluster_plan->token =
      rabbitmq::cluster::Token{.name = "b", .phase = rabbitmq::cluster::TokenPhase::kReturned};
  s.findings = {"a does not see b"};
  EXPECT_THAT(WorkSentences(s), ElementsAre("restart of b: returned", "a does not see b"));
}

TEST(StopRisks, AMemberThatStillShowsARepairDoesNotCallTheNextStopSafe) {
  MaintainerStatus s;
  s.leader = "a";
  s.cluster_plan.emplace();
  EXPECT_THAT(StopRisks(s, "b", MonoTime()), IsEmpty());
  s.cluster_plan->repair.emplace().name = "c";
  EXPECT_THAT(problem::Risks(StopRisks(s, "b", MonoTime())),
              ElementsAre(testing::HasSubstr("the repair of c has not ended")));
}

TEST(StopRisks, OnlyALeaderThatHasJustLookedCallsTheNextStopSafe) {
  const MonoTime now = MonoTime::FromNanos(0) + std::chrono::hours(1);
  MaintainerStatus s;
  const auto risks = [&](const char* self) { return problem::Risks(StopRisks(s, self, now)); };
  s.leader = "a";
  EXPECT_THAT(risks("b"), IsEmpty());
  EXPECT_EQ(risks("a").size(), 1u) << "the lock names its former agent";
  s.leading = true;
  EXPECT_EQ(risks("a").size(), 1u) << "it has not looked yet";
  s.examined_at = now - std::chrono::minutes(1);
  EXPECT_EQ(risks("a").size(), 1u);
  s.examined_at = now;
  EXPECT_THAT(risks("a"), IsEmpty());
  s.stop_obstacle = "the repair of c has not ended";
  s.queue_doubt = "queue 'q' still catches up";
  EXPECT_THAT(risks("a"), ElementsAre(testing::HasSubstr(s.stop_obstacle), s.queue_doubt));
  s.leading = false;
  s.requested = "restart";
  EXPECT_THAT(risks("b"), ElementsAre(testing::HasSubstr("a restart of b was requested")));
}

TEST(OutputWarnings, OnlyWhatKeepsFailingBesideARunningBrokerIsOne) {
  const auto at = [](int s) { return MonoTime::FromNanos(0) + std::chrono::seconds(s); };
  problem::FailureStreak events;
  NodeView node;
  const auto warnings = [&] { return problem::Warnings(OutputWarnings({.events = &events}, node)); };
  events.Add("refused", at(0));
  events.Add("refused", at(30));
  EXPECT_THAT(warnings(), IsEmpty()) << "the broker is down";
  node.running_since = at(31);
  EXPECT_THAT(warnings(), IsEmpty()) << "it has not tried since";
  events.Add("no right", at(60));
  EXPECT_THAT(warnings(), ElementsAre(testing::HasSubstr("do not reach the audit log: no right")));
  events.Add("", at(90));
  EXPECT_THAT(warnings(), IsEmpty());
  events.Add("lost", at(200));
  EXPECT_THAT(warnings(), IsEmpty()) << "once is no streak";
}

TEST(Pod, ABrokerWithTheNodeNameOfAnotherNamespaceIsNotStarted) {
  for (const char* node :
       {"rabbit@a", "rabbit@mq.example.org", "rabbit@a.b.example.org", "rabbit@mq-0.mq.db.svc"})
    EXPECT_TRUE(CheckNodeIsOfPod(node, "db").ok()) << node;
  for (const char* node : {"rabbit@mq-0.mq.db.svc", "rabbit@mq-0.mq.db.svc.cluster.local"}) {
    EXPECT_THAT(std::string(CheckNodeIsOfPod(node, "staging").message()),
                ::testing::HasSubstr("in the namespace db, but this pod is in staging"));
  }
}

}  // namespace
}  // namespace mainstay::agent
