// Members that had data before there was a cluster: whose it begins with.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

// Member b of a, b and c, where nobody has made a record yet: it has data of `history`,
// and so has nobody who answered before.
State First(const std::string& history, uint64_t offset) {
  auto set = std::make_shared<Settings>();
  set->cluster = "shop";
  set->identity = "b_1_x";
  set->self.name = "b";
  set->durability = Durability::kAsync;
  set->volatile_data = true;
  set->expected = {"a", "c"};
  State s = Start(set, PersistentState{}, kNow - seconds(30));
  s.lock = LockView::kAbsent;
  s.seen_at = s.read_at = kNow - seconds(20);
  s.must_read = false;
  s.db_known = true;
  s.db.state = DbState::kRunning;
  s.db.unopened = true;
  s.db.system_id = "1";
  s.db.prior_history = history;
  s.phase = Phase::kFreezing;
  s.frozen = true;
  s.frozen_at = Position{0, offset, 0};
  s.attempt.ask = 9;
  s.attempt.epoch = s.memory.promised = s.memory.max_epoch = 5;
  s.attempt.cause = Cause::kLost;
  s.attempt.started = kNow - milliseconds(100);
  s.attempt.self_frozen = true;
  s.attempt.asked = 2;
  return s;
}

FreezeAnswered Answer(const Name& from, const std::string& history, uint64_t offset) {
  FreezeAnswered a;
  a.ask = 9;
  a.from = from;
  a.epoch = 5;
  a.frozen = true;
  a.position = Position{0, offset, 0};
  a.prior_history = history;
  return a;
}

std::string Decided(State s, const FreezeAnswered& a, const FreezeAnswered& c) {
  return Decided(Step(Step(std::move(s), a, kNow).state, c, kNow));
}

TEST(PriorData, TheOnlyMemberThatHasSomeBegins) {
  EXPECT_THAT(Decided(First("x", 700), Answer("a", "", 0), Answer("c", "", 0)), HasSubstr("candidate.take"));
  EXPECT_THAT(Decided(First("x", 700), Answer("a", "", 0), Answer("c", "", 1)), HasSubstr("candidate.take"))
      << "c has an empty cluster that nobody opened";
}

TEST(PriorData, OfOneHistoryTheLongestBegins) {
  EXPECT_THAT(Decided(First("x", 700), Answer("a", "x", 690), Answer("c", "x", 700)),
              HasSubstr("candidate.take"));
  EXPECT_THAT(Decided(First("x", 700), Answer("a", "x", 690), Answer("c", "x", 701)),
              HasSubstr("candidate.yield: c"));
}

TEST(PriorData, DivergentHistoriesNeedAnAdministrator) {
  State s = First("x", 700);
  const std::string told = Decided(s, Answer("a", "", 0), Answer("c", "y", 9000));
  EXPECT_THAT(told, HasSubstr("candidate.blocked: there is no cluster yet, and b, c have pre-existing data"));
  EXPECT_THAT(told, HasSubstr("mainstay failover MEMBER --accept-loss"));
  s.forced_until = kNow + seconds(20);
  EXPECT_THAT(Decided(s, Answer("a", "", 0), Answer("c", "y", 9000)), HasSubstr("candidate.blocked"))
      << "nothing was said about losses";
  s.forced_loss = true;
  EXPECT_THAT(Decided(s, Answer("a", "", 0), Answer("c", "y", 9000)), HasSubstr("candidate.take"));
}

// The lock of a former cluster was kept, and all its members got new volumes.
State Former(State s) {
  Record r;
  r.cluster = "shop";
  r.cluster_id = "9";
  r.holder = r.holder_name = "a";
  r.epoch = 4;
  r.durability = Durability::kAsync;
  for (const char* name : {"a", "b", "c"}) {
    Member m;
    m.name = name;
    r.members.push_back(m);
  }
  s.view = std::make_shared<const Record>(std::move(r));
  s.lock = LockView::kPresent;
  s.version = s.attempt.version = "7";
  s.attempt.cause = Cause::kExpired;
  return s;
}

TEST(PriorData, AFormerClustersLockChoosesNothing) {
  const State s = Former(First("x", 700));
  EXPECT_THAT(Decided(s, Answer("a", "", 0), Answer("c", "", 0)), HasSubstr("candidate.take"));
  EXPECT_THAT(Decided(s, Answer("a", "x", 690), Answer("c", "x", 701)), HasSubstr("candidate.yield: c"));
  EXPECT_THAT(
      Decided(s, Answer("a", "", 0), Answer("c", "y", 9000)),
      HasSubstr("candidate.blocked: no member has data of the cluster that the lock names, and b, c have"));
}

// Its server may load for longer than a lease: the others must not reinitialize meanwhile.
TEST(PriorData, AMemberWithDataIsNotEmptyUnderAFormerClustersLock) {
  State s = Former(First("x", 700));
  EXPECT_FALSE(Describe(s, kNow).empty);
  EXPECT_EQ(Describe(s, kNow).system_id, "") << "they are not the cluster's";
  s.db.prior_history.clear();
  EXPECT_TRUE(Describe(s, kNow).empty) << "a cluster that was bootstrapped, and never opened";
}

TEST(PriorData, ClusterDataOutrankPreexistingData) {
  FreezeAnswered c = Answer("c", "", 10);
  c.position.lineage = 3;
  EXPECT_THAT(Decided(First("x", 700), Answer("a", "y", 800), c), HasSubstr("candidate.yield: c"));
}

}  // namespace
}  // namespace mainstay::election
