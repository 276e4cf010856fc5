// When a queue's replicas count as caught up.
#include "lib/rabbitmq/cluster/replica_progress.h"

#include <gtest/gtest.h>

#include <set>

#include "lib/rabbitmq/cluster/plan/plan.h"

namespace mainstay::rabbitmq::cluster {
namespace {

using rabbitmq::ReplicaProgress;
using rabbitmq::ReplicatedQueue;

ReplicatedQueue Orders() {
  ReplicatedQueue q;
  q.vhost = "/";
  q.name = "orders";
  q.members = q.online = {"a", "b"};
  q.leader = "a";
  return q;
}

std::vector<ReplicaProgress> At(int64_t leader, int64_t follower) {
  return {{.node = "a", .running = true, .leader = true, .last = leader, .commit = leader},
          {.node = "b", .running = true, .last = follower, .commit = follower}};
}

struct AQueue {
  AQueue() { p.Update({Orders()}, "s"); }
  std::vector<std::string> Behind() const { return p.Facts()[0].behind; }
  void Answer(int64_t leader, int64_t follower) { p.Answer("/", "orders", At(leader, follower)); }
  void Rounds(int64_t count) {
    while (count-- > 0) p.Update({Orders()}, "s");
  }
  Progress p;
};

TEST(CaughtUp, NotBeforeItWasAskedTwice) {
  AQueue q;
  EXPECT_EQ(q.Behind().size(), 2u);
  q.Answer(100, 100);
  EXPECT_EQ(q.Behind().size(), 2u);
  q.Answer(120, 101);
  EXPECT_TRUE(q.Behind().empty()) << "it has what was committed when it was asked first";
  EXPECT_TRUE(q.p.ToAsk(9).empty());
}

TEST(CaughtUp, OneThatLacksWhatWasCommittedIsBehind) {
  AQueue q;
  q.Answer(100, 3);
  q.Answer(120, 99);
  EXPECT_EQ(q.Behind(), std::vector<std::string>{"b"});
  q.Answer(140, 100);
  EXPECT_TRUE(q.Behind().empty());
}

TEST(CaughtUp, AReplicaThatDoesNotAnswerIsBehind) {
  AQueue q;
  q.Answer(100, 100);
  auto replicas = At(100, 100);
  replicas[1].running = false;
  q.p.Answer("/", "orders", replicas);
  EXPECT_EQ(q.Behind(), std::vector<std::string>{"b"});
}

TEST(CaughtUp, AReplicaThatDoesNotFollowIsBehindHoweverLongItsLogIs) {
  AQueue q;
  q.Answer(100, 100);
  q.Answer(100, 100);
  ReplicatedQueue diverged = Orders();
  diverged.not_following = {"b"};
  q.p.Update({diverged}, "s");
  EXPECT_EQ(q.p.ToAsk(9).size(), 1u);
  q.Answer(100, 500);
  q.Answer(100, 500);
  EXPECT_EQ(q.Behind(), std::vector<std::string>{"b"});
  q.Rounds(1);
  q.Answer(100, 100);
  q.Answer(100, 100);
  EXPECT_TRUE(q.Behind().empty());
}

TEST(CaughtUp, IsCheckedAgainAfterARestartOrMemberChange) {
  AQueue q;
  q.Answer(1, 1);
  q.Answer(1, 1);
  q.p.Update({Orders()}, "s");
  EXPECT_TRUE(q.Behind().empty());
  q.p.Update({Orders()}, "another run");
  EXPECT_EQ(q.Behind().size(), 2u);
  q.Answer(1, 1);
  q.Answer(1, 1);
  ReplicatedQueue more = Orders();
  more.members = more.online = {"a", "b", "c"};
  q.p.Update({more}, "another run");
  EXPECT_EQ(q.Behind().size(), 3u);
}

TEST(CaughtUp, ABrokerThatCannotTellIsQuotedUntilItCan) {
  AQueue q;
  q.p.Unanswered("/", "orders", "no \"Log Index\"");
  EXPECT_EQ(q.Behind().size(), 2u);
  EXPECT_EQ(q.p.Facts()[0].unclear, "no \"Log Index\"");
  EXPECT_EQ(q.p.ToAsk(9).size(), 1u);
  q.Answer(1, 1);
  EXPECT_EQ(q.p.Facts()[0].unclear, "");
}

TEST(CaughtUp, AReplicaThatFallsBehindLaterIsFound) {
  AQueue q;
  q.Answer(100, 100);
  q.Answer(200, 150);
  q.Rounds(Progress::kRecheckAfter - 1);
  EXPECT_TRUE(q.p.ToAsk(9).empty());
  q.Rounds(1);
  ASSERT_EQ(q.p.ToAsk(9).size(), 1u);
  q.Answer(900, 200);
  EXPECT_TRUE(q.Behind().empty()) << "it has what was committed at the last query";
  q.Rounds(Progress::kRecheckAfter);
  q.Answer(950, 200);
  EXPECT_EQ(q.Behind(), std::vector<std::string>{"b"});
  q.Answer(990, 900);
  EXPECT_TRUE(q.Behind().empty());
  q.Answer(2, 2);
  EXPECT_TRUE(q.Behind().empty()) << "it was deleted and declared again";
  q.p.Unanswered("/", "orders", "timeout");
  EXPECT_EQ(q.Behind().size(), 2u);
}

TEST(CaughtUp, AReplicaThatDoesNotVoteFailsTheCheckButIsNotWaitedFor) {
  AQueue q;
  auto replicas = At(5, 5);
  replicas[1].votes = false;
  q.p.Answer("/", "orders", replicas);
  q.p.Answer("/", "orders", replicas);
  EXPECT_TRUE(q.Behind().empty()) << "a repair would wait for ever";
  const auto doubt = [&q] { return QueueDoubt(View{.queues = q.p.Facts()}, ClusterPlan()); };
  EXPECT_NE(doubt().find("on b does not vote"), std::string::npos);
  q.Answer(5, 5);
  EXPECT_EQ(doubt(), "");
}

TEST(CaughtUp, ManyQueuesAreCheckedAgainInTurns) {
  std::vector<ReplicatedQueue> queues(100, Orders());
  for (size_t i = 0; i < queues.size(); ++i) queues[i].name = std::to_string(i);
  Progress p;
  p.Update(queues, "s");
  for (const ReplicatedQueue& q : queues)
    for (int twice = 0; twice < 2; ++twice) p.Answer("/", q.name, At(1, 1));
  std::set<std::string> asked;
  for (int round = 0; round < 40; ++round) {
    p.Update(queues, "s");
    const std::vector<ReplicatedQueue> turn = p.ToAsk(32);
    EXPECT_LE(turn.size(), Progress::kRechecks);
    for (const ReplicatedQueue& q : turn) {
      p.Answer("/", q.name, At(1, 1));
      asked.insert(q.name);
    }
  }
  EXPECT_EQ(asked.size(), queues.size());
}

TEST(CaughtUp, OnlyAQueueThatAppearsInACalmClusterIsJustDeclared) {
  EXPECT_FALSE(AQueue().p.Facts()[0].just_declared) << "a new leader knows nothing of it";
  for (const bool restarted : {false, true}) {
    Progress p;
    p.Update({}, "s");
    p.Update({Orders()}, restarted ? "another run" : "s");
    p.Answer("/", "orders", At(100, 3));
    EXPECT_EQ(p.Facts()[0].just_declared, !restarted);
    p.Answer("/", "orders", At(100, 3));
    EXPECT_FALSE(p.Facts()[0].just_declared) << "its lag is measured now";
  }
}

TEST(CaughtUp, WithoutALeaderNothingIsKnown) {
  AQueue q;
  auto replicas = At(5, 5);
  replicas[0].leader = false;
  q.p.Answer("/", "orders", replicas);
  q.p.Answer("/", "orders", replicas);
  EXPECT_EQ(q.Behind().size(), 2u);
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
