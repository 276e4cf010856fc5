#include "agent/pool/text/steering.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace mainstay::pool {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using Link = Server::Link;

class SteeringTest : public ::testing::Test {
 protected:
  static Server Member(const std::string& name, bool writable) {
    return {.address = name + ":5432",
            .link = Link::kAnswers,
            .silent_at = MonoTime::Never(),
            .member = name,
            .writable = writable,
            .epoch = 5};
  }
  Decision After(Duration time = milliseconds(10)) { return steering.Decide({a, b}, now += time); }
  std::string Serves(Duration time = milliseconds(10)) {
    const Decision d = After(time);
    return d.pause == false ? d.target->member : "nobody";
  }
  void PromoteB() {
    b.writable = true;
    b.epoch = 6;
  }
  void SetUp() override { ASSERT_EQ(Serves(), "a"); }

  MonoTime now = MonoTime::FromNanos(0);
  Steering steering{now};
  Server a = Member("a", true), b = Member("b", false);
};

TEST_F(SteeringTest, HoldsThroughASwitchover) {
  EXPECT_FALSE(After().urgent);
  a.hold = "soon-1";
  EXPECT_EQ(Serves(), "a");
  EXPECT_TRUE(After().urgent);
  a.hold = "pause-2";
  EXPECT_EQ(Serves(), "nobody");
  EXPECT_EQ(After().hold, "pause-2");
  a.hold = "";
  EXPECT_EQ(Serves(), "nobody") << "the stopping server has ended the agent's session first";
  PromoteB();
  EXPECT_EQ(Serves(), "b");
}

TEST_F(SteeringTest, ServesAtOnceBetweenAttemptsAndAfterARestart) {
  a.hold = "pause-1";
  After();
  a.hold = "soon-2";
  EXPECT_EQ(Serves(), "a");
  a.hold = "pause-3";
  After();
  a.link = Link::kGone;
  EXPECT_EQ(Serves(), "nobody");
  a = Member("a", true);
  EXPECT_EQ(Serves(), "a");
}

TEST_F(SteeringTest, TheHoldOfADeadOrFrozenAgentEnds) {
  a.hold = "pause-1";
  After();
  EXPECT_EQ(Serves(Steering::kMaxHold), "a");
  EXPECT_EQ(After().hold, "") << "it must not confirm that one any more";
  a.hold = "pause-2";
  EXPECT_EQ(Serves(), "nobody");
  a.hold = "";
  EXPECT_EQ(Serves(Steering::kHoldLingers), "a");
}

TEST_F(SteeringTest, PausesWhileThePrimaryIsSilentButNotWhileItRefusesUs) {
  a.silent_at = now;
  EXPECT_TRUE(After().maybe_slow);
  EXPECT_EQ(Serves(), "nobody");
  b.link = Link::kRefuses;
  EXPECT_EQ(Serves(), "nobody");
  a.link = Link::kRefuses;
  EXPECT_EQ(Serves(), "a");
}

TEST_F(SteeringTest, WaitsForItsRoleAfterAPlannedStop) {
  a.hold = "pause-1";
  EXPECT_EQ(Serves(), "nobody");
  a.link = Link::kRefuses;
  EXPECT_EQ(Serves(), "nobody");
  EXPECT_EQ(Serves(Steering::kMaxHold), "a");
}

TEST_F(SteeringTest, GoesBackToALowerEpochOnlyAfterALongOutage) {
  PromoteB();
  EXPECT_EQ(Serves(), "b");
  b.link = Link::kGone;
  EXPECT_EQ(Serves(seconds(20)), "nobody");
  EXPECT_EQ(Serves(seconds(20)), "a");
}

TEST_F(SteeringTest, IsStrandedWhenCutOffButNotInAFailoverOrAnUpgrade) {
  a.link = Link::kGone;
  EXPECT_FALSE(After(seconds(15)).stranded);
  b.link = Link::kGone;
  EXPECT_TRUE(After(Steering::kCutOffAfter).stranded);
  a.link = Link::kAnswers;
  a.hold = "pause-1";
  After();
  a.link = Link::kGone;
  EXPECT_FALSE(After(seconds(100)).stranded);
  EXPECT_TRUE(After(seconds(100)).stranded);
}

TEST_F(SteeringTest, ANewProcessLeavesPgBouncerAloneUntilItKnowsMore) {
  steering = Steering(now);
  a.link = Link::kUnknown;
  EXPECT_EQ(After().pause, std::nullopt);
  EXPECT_EQ(After(Steering::kCutOffAfter).pause, true);
}

TEST_F(SteeringTest, LearnsAddressesThatDnsDoesNotHaveYet) {
  a.members = "a=10.0.0.1:5432 b=10.0.0.2:5432 c= d=/run:1 e=x,y:1";
  EXPECT_THAT(AddressesToWatch({a.address, b.address}, {a, b}, now), ElementsAre("a:5432", "b:5432"));
  a.link = b.link = Link::kGone;
  EXPECT_THAT(AddressesToWatch({b.address}, {a, b}, now),
              ElementsAre("10.0.0.1:5432", "10.0.0.2:5432", "b:5432"));
}

class ReplicaSteeringTest : public ::testing::Test {
 protected:
  static Server Member(const std::string& name, bool writable) {
    return {.address = name + ":5432",
            .link = Link::kAnswers,
            .silent_at = MonoTime::Never(),
            .endpoint = {name, 5432},
            .member = name,
            .writable = writable,
            .streams = !writable,
            .epoch = 5};
  }
  std::string Serves(Duration time = milliseconds(10)) {
    last = steering.Decide({a, b, c}, now += time);
    return last.pause == false ? last.target->member : "nobody";
  }
  void SetUp() override { ASSERT_EQ(Serves(ReplicaSteering::kFirstLook), "b"); }

  MonoTime now = MonoTime::FromNanos(0);
  ReplicaSteering steering{"pg-pool-ro-0", now};
  Server a = Member("a", true), b = Member("b", false), c = Member("c", false);
  Decision last;
};

TEST_F(ReplicaSteeringTest, SpreadsThePoolsOverTheStandbys) {
  EXPECT_EQ(ReplicaSteering("pg-pool-ro-1", MonoTime::FromNanos(0)).Decide({a, b, c}, now).target->member,
            "c");
  EXPECT_FALSE(ReplicaSteering("reports", MonoTime::FromNanos(0)).Decide({a, b, c}, now).target->writable);
}

TEST_F(ReplicaSteeringTest, ServesThroughASwitchoverAndLeavesTheNewPrimaryGently) {
  a.hold = "pause-1";
  EXPECT_EQ(Serves(), "b");
  EXPECT_EQ(last.hold, "pause-1");
  a.link = Link::kGone;
  b.streams = c.streams = false;
  EXPECT_EQ(Serves(seconds(9)), "b");
  EXPECT_EQ(Serves(seconds(60)), "b");
  b.writable = true;
  b.epoch = 6;
  EXPECT_EQ(Serves(), "c");
  EXPECT_THAT(last.spared, ElementsAre(b.endpoint, c.endpoint));
}

TEST_F(ReplicaSteeringTest, LeavesAStandbyThatHasStoppedStreaming) {
  b.streams = false;
  EXPECT_EQ(Serves(seconds(9)), "b");
  EXPECT_EQ(Serves(seconds(1)), "c");
  c.link = Link::kGone;
  EXPECT_EQ(Serves(), "a");
  EXPECT_THAT(last.spared, ElementsAre(a.endpoint, b.endpoint));
  a.hold = "pause-1";
  EXPECT_EQ(Serves(), "nobody");
}

TEST_F(ReplicaSteeringTest, ANewProcessLeavesPgBouncerAloneUntilItCanSeeWhoStreams) {
  steering = ReplicaSteering("pg-pool-ro-0", now);
  b.streams = c.streams = false;
  Serves(milliseconds(500));
  EXPECT_FALSE(last.target || last.pause.has_value());
}

TEST_F(ReplicaSteeringTest, ASilentPrimaryDoesNotMakeAStaleStandbyUsable) {
  b.streams = c.streams = false;
  EXPECT_EQ(Serves(seconds(60)), "a");
  a.link = Link::kGone;
  EXPECT_EQ(Serves(), "nobody");
}

TEST_F(ReplicaSteeringTest, AvoidsAStandbyThatIsTagged) {
  b.no_load_balance = true;
  EXPECT_EQ(Serves(), "c");
}

TEST_F(ReplicaSteeringTest, GivesABusyStandbyTime) {
  b.silent_at = now;
  EXPECT_EQ(Serves(seconds(1)), "b");
  EXPECT_EQ(Serves(seconds(1)), "c");
}

TEST_F(ReplicaSteeringTest, HoldsItsClientsWhileNoMemberAnswers) {
  a.link = b.link = c.link = Link::kGone;
  EXPECT_EQ(Serves(), "nobody");
  EXPECT_EQ(last.target->member, "b");
}

}  // namespace
}  // namespace mainstay::pool
