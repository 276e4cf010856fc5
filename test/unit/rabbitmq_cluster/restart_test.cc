// The restart token, healing after a cut, rebalancing after a return.
#include <gtest/gtest.h>

#include "test/unit/rabbitmq_cluster/a_cluster.h"

namespace mainstay::rabbitmq::cluster {
namespace {

using Kind = Step::Kind;

TEST(Token, ARestartFromRequestToRelease) {
  ACluster c;
  c["n2"].request_id = "w";
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.mem().token->name, "n2");
  EXPECT_EQ(c.Take(), "token.out");
  c.Down("n2");
  EXPECT_EQ(c.Take(), "token.out");
  c["n2"].request_id = "";
  c.Up("n2", "run2b");
  c.queue().behind = {"rabbit@h2"};
  EXPECT_EQ(c.Take(), "learn");
  EXPECT_EQ(c.Take(), "token.returned");
  EXPECT_EQ(c.Take(), "token.sync");
  EXPECT_TRUE(c.mem().token.has_value());
  c.queue().behind.clear();
  EXPECT_EQ(c.Take(), "token.whole");
  EXPECT_EQ(c.Take(), "token.rebalance");
  EXPECT_FALSE(c.mem().token.has_value());
  EXPECT_EQ(c.Take(), "watch");
}

TEST(Token, TwoThatWantItGetItOneAfterTheOtherTheLeaderLast) {
  ACluster c;
  c["n1"].request_id = c["n3"].request_id = "w";
  c.Take();
  EXPECT_EQ(c.mem().token->name, "n3");
  for (int i = 0; i < 5; ++i) c.Take();
  EXPECT_EQ(c.mem().token->name, "n3");
}

TEST(Token, NotWhileAnotherIsDown) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Down("n3");
  EXPECT_STREQ(c.Next().row, "token.wait");
}

TEST(Token, NotWhileAnotherDoesNotAnswerOrIsDrainedOrUnseen) {
  ACluster c;
  c["n2"].request_id = "w";
  c["n3"].heard = false;
  EXPECT_STREQ(c.Next().row, "token.wait");
  c["n3"].heard = true;
  c["n3"].draining = true;
  EXPECT_STREQ(c.Next().row, "token.wait");
  c["n3"].draining = false;
  std::erase(c["n1"].running, "rabbit@h3");
  EXPECT_STREQ(c.Next().row, "token.wait");
}

TEST(Token, NotWhileAQueueNeedsItOrNobodyKnows) {
  ACluster c;
  c["n2"].request_id = "w";
  c["n2"].critical = {"queue 'orders'"};
  EXPECT_STREQ(c.Next().row, "token.wait");
  c["n2"].critical.clear();
  c["n2"].critical_known = false;
  EXPECT_STREQ(c.Next().row, "token.wait");
}

// One of two always takes the quorum with it: a better moment does not come.
TEST(Token, ASmallClusterDoesNotWaitForAQuorumThatItCannotKeep) {
  for (const int members : {1, 2}) {
    ACluster c(members);
    c["n1"].request_id = "w";
    c["n1"].critical = {"rabbitmq_metadata"};
    EXPECT_EQ(c.Take(), "token.grant") << members;
  }
  ACluster two(2);
  two["n1"].request_id = "w";
  two.Down("n2");
  EXPECT_STREQ(two.Next().row, "token.wait");
}

TEST(Token, TheGrantSaysThatAllIsWellOnlyIfItIs) {
  ACluster c;
  c["n2"].request_id = "w";
  EXPECT_EQ(c.Next().sentence, "n2 may restart: all brokers run and no replicated queue depends on it");
  c["n2"].broker = Broker::kStarting;
  EXPECT_EQ(c.Next().sentence, "n2 may restart: its broker does not serve clients now");
  ACluster two(2);
  two["n2"].request_id = "w";
  EXPECT_EQ(two.Next().sentence,
            "n2 may restart: with fewer than 3 members, queues are unavailable until it is back");
}

TEST(Token, NotWhileAReplicaCatchesUp) {
  ACluster c;
  c["n2"].request_id = "w";
  c.queue().behind = {"rabbit@h3"};
  EXPECT_STREQ(c.Next().row, "token.wait");
}

// No better moment comes for it, so nothing waits for one.
TEST(Token, AStreamWithOneReplicaByDeclarationHoldsNobodyUp) {
  ACluster c;
  c.AddStream(1, 1);
  c["n1"].request_id = "w";
  EXPECT_EQ(c.Next().sentence,
            "n1 may restart: stream 'events' in vhost '/' will be unavailable until it is back (fewer than 3 "
            "replicas)");
  EXPECT_EQ(c.Take(), "token.grant");
}

TEST(Token, GivenForTheRestartThatMayCureAReplica) {
  ACluster c;
  std::erase(c.queue().online, "rabbit@h2");
  c["n3"].request_id = "w3";
  EXPECT_EQ(
      c.Next().sentence,
      "n3 waits for the restart token; queue 'orders' in vhost '/' has a replica on n2 that is not running");
  c["n2"].request_id = "w2";
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.mem().token->name, "n2") << "the request of a healthy member holds it up no more";
}

TEST(Token, GivenBackForTheRestartThatMayCureAReplica) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c.Down("n2");
  c["n2"].request_id = "";
  c.Up("n2", "run2b");
  std::erase(c.queue().online, "rabbit@h3");  // meanwhile
  EXPECT_EQ(c.Take(), "learn");
  EXPECT_EQ(c.Take(), "token.returned");
  EXPECT_EQ(c.Take(), "token.sync");
  c["n3"].request_id = "w3";
  EXPECT_EQ(c.Take(), "token.cure");
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.mem().token->name, "n3");
}

// "Not known yet" alone would send people to wait for what never comes.
TEST(Token, WhatIsWrongWithTheQueuesAnswersIsInTheSentence) {
  ACluster c;
  c["n2"].request_id = "w";
  c.view.queues_known = false;
  EXPECT_EQ(c.Next().sentence,
            "n2 waits for the restart token; the quorum queues and streams are not known yet");
  c.view.queues_problem = "the listing failed";
  EXPECT_EQ(
      c.Next().sentence,
      "n2 waits for the restart token; the quorum queues and streams are not known yet: the listing failed");
  c.view.queues_known = true;
  c.queue().behind = {"rabbit@h3"};
  c.queue().unclear = "its status has no index";
  EXPECT_EQ(c.Next().sentence,
            "n2 waits for the restart token; queue 'orders' in vhost '/' may lack messages on n3: its "
            "status has no index");
}

TEST(Token, MissingReplicasAreAddedWhileItIsWaitedFor) {
  ACluster c;
  c["n2"].request_id = "w";
  c.queue().members = c.queue().online = {"rabbit@h1", "rabbit@h2"};
  EXPECT_STREQ(c.Next().row, "keep.grow");
}

TEST(Token, AHolderThatDoesNotAnswerKeepsIt) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c.Down("n2");
  c["n2"].heard = false;
  c["n3"].request_id = "w";
  EXPECT_EQ(c.Take(), "token.silent");
  EXPECT_TRUE(c.cluster_plan->token.has_value());
}

TEST(Token, AHolderThatReturnsWithoutItsDiskIsRepaired) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c.LoseDisk("n2");
  EXPECT_EQ(c.Take(), "token.lost");
  EXPECT_EQ(c.Take(), "repair.begin");
}

TEST(Token, ACancelledRequestReleasesIt) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c["n2"].request_id = "w2";
  EXPECT_EQ(c.Take(), "token.unused");
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.mem().token->request_id, "w2");
}

// What drains for a person holds the token until the person, or the broker's end, takes it back.
TEST(Drain, HeldUntilCancelled) {
  ACluster c;
  c["n2"].request_id = "w";
  c["n2"].restart_kind = RestartKind::kDrain;
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.Take(), "token.out");
  c["n2"].draining = true;
  c["n3"].request_id = "w3";
  EXPECT_EQ(c.Take(), "token.hold");
  EXPECT_EQ(c.Take(), "token.hold");
  EXPECT_EQ(c.mem().token->name, "n2");
  c["n2"].request_id = "";
  EXPECT_EQ(c.Take(), "token.out");  // until it serves
  c["n2"].draining = false;
  EXPECT_EQ(c.Take(), "token.unused");
  EXPECT_TRUE(c.mem().rebalance_due);  // its leaders are elsewhere
  EXPECT_EQ(c.Take(), "token.grant");
  EXPECT_EQ(c.mem().token->name, "n3");
}

TEST(Drain, ARestartOfTheBrokerEndsIt) {
  ACluster c;
  c["n2"].request_id = "w";
  c["n2"].restart_kind = RestartKind::kDrain;
  c.Take();
  c["n2"].draining = true;
  EXPECT_EQ(c.Take(), "token.hold");
  c.Down("n2");
  c["n2"].request_id = "";
  c.Up("n2", "run2b");
  EXPECT_EQ(c.Take(), "learn");
  EXPECT_EQ(c.Take(), "token.returned");
}

TEST(Token, AnotherLostDiskIsRepairedAfterTheReturn) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c.Down("n2");
  c.LoseDisk("n3");
  EXPECT_STREQ(c.Next().row, "token.out");
  c["n2"].request_id = "";
  c.Up("n2", "run2b");
  c.Take();
  EXPECT_EQ(c.Take(), "token.returned");
  EXPECT_EQ(c.Take(), "token.repair");
  EXPECT_EQ(c.Take(), "repair.begin");
}

TEST(Token, NotDuringARepair) {
  ACluster c;
  c.LoseDisk("n2");
  c.Take();
  c["n3"].request_id = "w";
  for (int i = 0; i < 5; ++i) EXPECT_EQ(c.Take().find("token"), std::string::npos);
}

TEST(Partition, AnOngoingPartitionIsReported) {
  ACluster c;
  std::erase(c["n1"].running, "rabbit@h3");
  std::erase(c["n3"].running, "rabbit@h1");
  const auto findings = Findings(c.view, c.cluster_plan);
  ASSERT_EQ(findings.size(), 2u);
  EXPECT_EQ(findings[0], "network partition: n1 cannot reach n3, although n3 is running");
}

TEST(Partition, IsHealedByRestartingTheSmallerSide) {
  ACluster c;
  c["n1"].partitions = c["n2"].partitions = {"rabbit@h3"};
  c["n3"].partitions = {"rabbit@h1", "rabbit@h2"};
  EXPECT_EQ(c.Take(), "heal.restart");
  EXPECT_EQ(c.mem().token->name, "n3");
}

TEST(Partition, IsHealedWhileARestartedMemberStillHasTheToken) {
  ACluster c;
  c["n2"].request_id = "w";
  c.Take();
  c.Down("n2");
  c["n2"].request_id = "";
  c.Up("n2", "run2b");
  c["n1"].partitions = c["n2"].partitions = {"rabbit@h3"};
  c["n3"].partitions = {"rabbit@h1", "rabbit@h2"};
  c.queue().behind = {"rabbit@h2"};
  EXPECT_EQ(c.Take(), "learn");
  EXPECT_EQ(c.Take(), "token.returned");
  EXPECT_EQ(c.Take(), "token.sync") << "n2 catches up first";
  c.queue().behind.clear();
  EXPECT_EQ(c.Take(), "heal.restart");
  EXPECT_EQ(c.mem().token->name, "n3");
}

TEST(Partition, EqualSidesNeedAnAdmin) {
  ACluster c(4);
  c["n1"].partitions = {"rabbit@h3"};
  c["n3"].partitions = {"rabbit@h1"};
  EXPECT_STREQ(c.Next().row, "heal.person");
}

TEST(Rebalance, AfterAReturnWhenAllIsQuiet) {
  ACluster c;
  c["n2"].start = "run2b";
  EXPECT_EQ(c.Take(), "learn");
  c.view.calm = std::chrono::seconds(5);
  EXPECT_EQ(c.Take(), "rebalance.quiet");
  c.view.calm = std::chrono::seconds(61);
  c["n3"].alarm = true;
  EXPECT_EQ(c.Take(), "rebalance.alarm");
  c["n3"].alarm = false;
  EXPECT_EQ(c.Take(), "rebalance");
  EXPECT_EQ(c.Take(), "watch");
}

TEST(CookieRotation, AMemberThatMightNotRejoinGetsNoTokenButMayBeDrained) {
  ACluster c;
  c["n2"].request_id = "w";
  c["n2"].cookie_unsettled = true;
  const auto read = DecodeFacts(EncodeFacts(c["n2"]));
  ASSERT_TRUE(read.ok());
  EXPECT_TRUE(read->cookie_unsettled);
  const Step step = Plan(c.view, c.cluster_plan, Settings());
  EXPECT_STREQ(step.row, "token.wait");
  EXPECT_NE(step.sentence.find("Erlang cookie"), std::string::npos);
  c["n2"].restart_kind = RestartKind::kReinitialize;
  EXPECT_STREQ(Plan(c.view, c.cluster_plan, Settings()).row, "anew.wait");
  c["n2"].restart_kind = RestartKind::kDrain;
  EXPECT_STREQ(Plan(c.view, c.cluster_plan, Settings()).row, "token.grant");
}

TEST(QueueDoubt, IsWhatTheLeaderCannotSeeOrStillWaitsFor) {
  ACluster c;
  EXPECT_EQ(QueueDoubt(c.view, c.cluster_plan), "");
  EXPECT_EQ(Plan(c.view, c.cluster_plan, Settings()).sentence.find("healthy"), std::string::npos)
      << "the leader does not know the members' warnings";
  c.queue().behind = {"rabbit@h3"};
  EXPECT_NE(QueueDoubt(c.view, c.cluster_plan).find("still catches up on n3"), std::string::npos);
  c.view.queues_problem = "too large";
  EXPECT_NE(QueueDoubt(c.view, c.cluster_plan).find("too large"), std::string::npos);
}

TEST(QueueDoubt, IsNotRaisedByAQueueThatWasJustDeclared) {
  ACluster c;
  c.queue().behind = c.queue().online;
  c.queue().just_declared = true;
  EXPECT_EQ(QueueDoubt(c.view, c.cluster_plan), "");
}

TEST(StopObstacle, LastsThroughEveryStepOfARepair) {
  ACluster c;
  c.AddStream(3);
  EXPECT_EQ(StopObstacle(c.view, c.cluster_plan), "");
  c.LoseDisk("n3");
  ASSERT_EQ(c.Take(), "repair.begin");
  for (int step = 0; step < 20 && c.mem().repair; ++step) {
    EXPECT_EQ(StopObstacle(c.view, c.cluster_plan), "the repair of n3 has not ended");
    const std::string row = c.Take();
    if (row == "repair.joining") c.Up("n3", "again");
    if (row == "repair.sync")
      for (QueueFacts& q : c.view.queues) q.behind.clear();
  }
  EXPECT_EQ(StopObstacle(c.view, c.cluster_plan), "");
}

TEST(StopObstacle, IsAnyUnfinishedWorkAndAnyMissingMemberOrReplica) {
  const auto after = [](void (*change)(ACluster&)) {
    ACluster c;
    change(c);
    return StopObstacle(c.view, c.cluster_plan);
  };
  EXPECT_NE(after([](ACluster& c) { c.cluster_plan.reset(); }), "");
  EXPECT_NE(after([](ACluster& c) { c.mem().token = Token{.name = "n2", .phase = TokenPhase::kReturned}; }),
            "");
  EXPECT_NE(after([](ACluster& c) { c.mem().removal = Removal{.name = "n2"}; }), "");
  EXPECT_NE(after([](ACluster& c) { c.mem().force_boot = NamedDisk{.name = "n2"}; }), "");
  EXPECT_NE(after([](ACluster& c) { c.mem().tls_switch = TlsSwitch::kStart; }), "");
  EXPECT_NE(after([](ACluster& c) { c.mem().members.pop_back(); }), "");
  EXPECT_NE(after([](ACluster& c) { c["n2"].draining = true; }), "");
  EXPECT_NE(after([](ACluster& c) { c.view.queues_known = false; }), "");
  EXPECT_NE(after([](ACluster& c) { c.queue().online.pop_back(); }), "");
  EXPECT_NE(after([](ACluster& c) { c.queue().leader = ""; }), "");
  EXPECT_EQ(after([](ACluster& c) { c.AddStream(2); }),
            "stream 'events' in vhost '/' has 2 of 3 replicas online");
  EXPECT_EQ(after([](ACluster& c) { c.AddStream(1, 1); }), "") << "it was declared so";
  EXPECT_EQ(after([](ACluster& c) { c.mem().rebalance_due = true; }), "");
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
