// From looks, messages and the shim's word to what a node is derived from.
#include "agent/rabbitmq/node/node_facts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay::agent {
namespace {

using rabbitmq::BootState;
using rabbitmq::EvaluateHealth;
using rabbitmq::NodeState;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

MonoTime At(int s) { return MonoTime::FromNanos(int64_t{1000000000} * (1000 + s)); }

ProbeResult Answer(int at, BootState boot = BootState::kReady) {
  ProbeResult l;
  l.began = At(at);
  l.ended = At(at) + std::chrono::milliseconds(5);
  l.boot = boot;
  if (boot == BootState::kReady) {
    l.running = true;
    l.alarms.emplace();
    l.partitions.emplace();
  }
  l.draining = false;
  l.connected = {"rabbit@b", "rabbit@c"};
  l.members = rabbitmq::ClusterMembers{.all = {"rabbit@a", "rabbit@b", "rabbit@c"},
                                       .running = {"rabbit@a", "rabbit@b", "rabbit@c"},
                                       .disc = {}};
  return l;
}

ProbeResult Silence(int at, int until) {
  ProbeResult l;
  l.began = At(at);
  l.ended = At(until);
  l.status = absl::DeadlineExceededError("no answer");
  return l;
}

class NodeFactsTest : public testing::Test {
 protected:
  NodeState State(int at) { return EvaluateHealth(node_facts_.Now(At(at))).state; }
  NodeFacts node_facts_{"rabbit@a", seconds(1)};
};

TEST_F(NodeFactsTest, StateIsUnknownBeforeTheFirstReport) {
  EXPECT_EQ(State(0), NodeState::kUnknown);
  EXPECT_FALSE(node_facts_.Shim(false, false, At(0)));
  EXPECT_EQ(State(1), NodeState::kUnknown);
  EXPECT_FALSE(node_facts_.Shim(true, false, At(1)));
  EXPECT_EQ(State(1), NodeState::kDead);
  EXPECT_TRUE(node_facts_.Shim(true, true, At(2)));
  EXPECT_EQ(State(3), NodeState::kStarting);
  node_facts_.Add(Answer(4));
  EXPECT_EQ(State(4), NodeState::kRunning);
  EXPECT_EQ(node_facts_.starts(), 1u);
}

// While it began the port refused, with pauses that grow; now that it serves nobody waits for the next one.
TEST_F(NodeFactsTest, AServingBrokerClearsAnEarlierRefusal) {
  amqp::Result refused;
  refused.trouble.failure = amqp::Failure::kRefused;
  node_facts_.Shim(true, true, At(0));
  node_facts_.Add(Answer(1, BootState::kBooting));
  node_facts_.Add(refused);
  EXPECT_FALSE(node_facts_.RunsAndRefuses());
  ProbeResult drained = Answer(2);
  drained.draining = true;  // closed its listeners itself
  node_facts_.Add(drained);
  EXPECT_FALSE(node_facts_.RunsAndRefuses());
  node_facts_.Add(Answer(3));
  EXPECT_TRUE(node_facts_.RunsAndRefuses());
  node_facts_.Add(amqp::Result());
  EXPECT_FALSE(node_facts_.RunsAndRefuses());
}

TEST_F(NodeFactsTest, AnEndForgetsTheNodeAndKeepsItsCluster) {
  node_facts_.Shim(true, true, At(0));
  ProbeResult l = Answer(1);
  l.version = "3.10.8";
  l.cluster_id = "rabbitmq-cluster-id-x";
  node_facts_.Add(l);
  EXPECT_TRUE(node_facts_.Shim(true, false, At(2)));
  EXPECT_EQ(State(2), NodeState::kDead);
  node_facts_.Add(Answer(1));  // on its way while the process ended
  EXPECT_EQ(State(2), NodeState::kDead);
  EXPECT_TRUE(node_facts_.Shim(true, true, At(3)));
  node_facts_.Add(Answer(2));  // asked before this one began
  EXPECT_EQ(State(4), NodeState::kStarting);
  EXPECT_EQ(node_facts_.cluster_id(), "rabbitmq-cluster-id-x");
  EXPECT_EQ(node_facts_.members().all.size(), 3u);
  EXPECT_EQ(node_facts_.starts(), 2u);
}

TEST_F(NodeFactsTest, AShimThatIsAwayChangesNothing) {
  node_facts_.Shim(true, true, At(0));
  node_facts_.Add(Answer(1));
  EXPECT_FALSE(node_facts_.Shim(false, true, At(2)));
  EXPECT_EQ(State(2), NodeState::kRunning);
  EXPECT_FALSE(node_facts_.Shim(true, true, At(3)));
  EXPECT_EQ(node_facts_.starts(), 1u);
}

TEST_F(NodeFactsTest, HungRequiresUnansweredProbes) {
  node_facts_.Shim(true, true, At(0));
  node_facts_.Add(Answer(1));
  // The agent stood still for ten minutes; then one look without an answer.
  node_facts_.Add(Silence(600, 603));
  EXPECT_EQ(node_facts_.Now(At(603)).silence, seconds(5));
  EXPECT_EQ(State(603), NodeState::kRunning);
  for (int t = 603; t < 630; t += 3) node_facts_.Add(Silence(t, t + 3));
  EXPECT_EQ(State(630), NodeState::kHung);
  node_facts_.Add(Answer(631));
  EXPECT_EQ(State(631), NodeState::kRunning);
  EXPECT_EQ(node_facts_.Now(At(631)).silence, Duration::zero());
}

TEST_F(NodeFactsTest, AWaitingBootNamesTheAwaitedPeers) {
  node_facts_.Shim(true, true, At(0));
  ProbeResult l = Answer(2, BootState::kBooting);
  l.at_shutdown = {"rabbit@a", "rabbit@b", "rabbit@c"};
  l.connected = {"rabbit@c"};
  node_facts_.Add(l);
  EXPECT_THAT(node_facts_.Now(At(2)).awaited, IsEmpty()) << "it had no time to find them";
  l.began = l.ended = At(9);
  node_facts_.Add(l);
  EXPECT_THAT(node_facts_.Now(At(9)).awaited, ElementsAre("rabbit@b"));
  EXPECT_EQ(State(9), NodeState::kWaiting);
  node_facts_.Add(Answer(10));
  EXPECT_THAT(node_facts_.Now(At(10)).awaited, IsEmpty());
}

TEST_F(NodeFactsTest, PausedIsStoppedWithoutAMajority) {
  node_facts_.Shim(true, true, At(0));
  node_facts_.Add(Answer(1));
  ProbeResult l = Answer(2, BootState::kStopped);
  l.connected.emplace();
  l.members.reset();
  node_facts_.Add(l);
  EXPECT_EQ(State(2), NodeState::kPaused);
  EXPECT_THAT(*node_facts_.Now(At(2)).unreachable, ElementsAre("rabbit@b", "rabbit@c"));
  l.connected = {"rabbit@b", "rabbit@c"};
  l.began = l.ended = At(3);
  node_facts_.Add(l);
  EXPECT_EQ(State(3), NodeState::kStopped) << "an administrator's stop_app";
}

TEST_F(NodeFactsTest, AlarmsOfItselfAndOthers) {
  node_facts_.Shim(true, true, At(0));
  ProbeResult l = Answer(1);
  l.alarms = {{"memory", ""}, {"disk", "rabbit@b"}};
  node_facts_.Add(l);
  EXPECT_THAT(node_facts_.Now(At(1)).alarms_memory, ElementsAre("rabbit@a"));
  EXPECT_THAT(node_facts_.Now(At(1)).alarms_disk, ElementsAre("rabbit@b"));
  EXPECT_EQ(State(1), NodeState::kBlocked);
  node_facts_.Add(Answer(2));
  EXPECT_EQ(State(2), NodeState::kRunning);
}

TEST_F(NodeFactsTest, DrainedUntilItIsRevivedOrStartedAgain) {
  node_facts_.Shim(true, true, At(0));
  ProbeResult l = Answer(1);
  l.draining = true;
  node_facts_.Add(l);
  EXPECT_EQ(State(1), NodeState::kDraining);
  l = Answer(2);
  l.draining.reset();  // not learned this time
  node_facts_.Add(l);
  EXPECT_EQ(State(2), NodeState::kDraining);
  node_facts_.Add(Answer(3));
  EXPECT_EQ(State(3), NodeState::kRunning);
}

ProbeResult WithVhostsDown(int at, std::vector<std::string> down) {
  ProbeResult l = Answer(at);
  l.full = true;
  l.inspection.emplace().vhosts_down = std::move(down);
  return l;
}

TEST_F(NodeFactsTest, AVirtualHostThatIsDownAfterTheBootCountsAtOnceAndALaterOneAtSecondSight) {
  const auto ready = [this](int at) { return EvaluateHealth(node_facts_.Now(At(at))).ready.ok; };
  node_facts_.Shim(true, true, At(0));
  node_facts_.Add(WithVhostsDown(1, {"/"}));
  EXPECT_FALSE(ready(1));
  node_facts_.Add(Answer(2));
  EXPECT_FALSE(ready(2)) << "a poll without an inspection changes nothing";
  node_facts_.Add(WithVhostsDown(6, {"new"}));
  EXPECT_TRUE(ready(6)) << "it may be starting";
  node_facts_.Add(WithVhostsDown(11, {"new"}));
  EXPECT_FALSE(ready(11));
}

TEST_F(NodeFactsTest, TheListenersOfADrainedNodeAreNoFinding) {
  node_facts_.Shim(true, true, At(0));
  ProbeResult l = WithVhostsDown(1, {});
  l.inspection->listeners.push_back({.port = 5672, .suspended = true});
  node_facts_.Add(l);
  EXPECT_EQ(EvaluateHealth(node_facts_.Now(At(1))).notes.size(), 1u);
  l = Answer(2);
  l.draining = true;
  node_facts_.Add(l);
  EXPECT_THAT(EvaluateHealth(node_facts_.Now(At(2))).notes, IsEmpty());
}

TEST_F(NodeFactsTest, AQueryThatKeepsFailingIsAWarning) {
  const auto notes = [this](int at) { return EvaluateHealth(node_facts_.Now(At(at))).notes; };
  node_facts_.Shim(true, true, At(0));
  for (int at = 1; at <= 21; ++at) {
    ProbeResult l = Answer(at);
    l.full = at % 5 == 1;
    if (l.full) l.incomplete = absl::InternalError("badarg");
    node_facts_.Add(l);
    if (at < 16) {
      EXPECT_THAT(notes(at), IsEmpty()) << at;
    }
  }
  EXPECT_THAT(notes(21), ElementsAre(testing::HasSubstr("keeps failing: badarg")));
  node_facts_.Add(WithVhostsDown(26, {}));
  EXPECT_THAT(notes(26), IsEmpty());
  EXPECT_THAT(notes(100), ElementsAre(testing::HasSubstr("poll does not return")));
}

TEST_F(NodeFactsTest, ARefusedCookieAndALackOfFilesAreNamed) {
  node_facts_.Shim(true, true, At(0));
  for (int at = 1; at <= 2; ++at) {
    ProbeResult l = Silence(at, at);
    l.status = absl::UnauthenticatedError("the Erlang cookie does not match");
    node_facts_.Add(l);
  }
  EXPECT_THAT(EvaluateHealth(node_facts_.Now(At(2))).notes,
              ElementsAre(testing::HasSubstr("cookie does not match")));
  ProbeResult l = Answer(3);
  l.alarms->push_back({"file_descriptor_limit", ""});
  node_facts_.Add(l);
  EXPECT_THAT(EvaluateHealth(node_facts_.Now(At(3))).notes,
              ElementsAre(testing::HasSubstr("file descriptors")));
}

}  // namespace
}  // namespace mainstay::agent
