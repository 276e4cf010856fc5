// A planned switchover while the database does not answer, and its data live in its process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

// A switchover to c is under way: the database was asked whether it is ready.
State HandingOver(bool volatile_data) {
  State s = MakePrimary(kAsync, std::nullopt);
  auto set = std::make_shared<Settings>(*s.set);
  set->volatile_data = volatile_data;
  s.set = set;
  s.phase = Phase::kHandover;
  s.handover.emplace();
  s.demotion.emplace();
  AdminAsked asked;
  asked.id = "r1";
  asked.kind = AdminKind::kSwitchover;
  asked.target = "c";
  s.admin = PendingAdmin{asked, kNow - seconds(1), kNow + seconds(9)};
  s.engine.id = 77;
  s.engine.op = EngineOp::kCheckpoint;
  s.engine.epoch = 4;
  return s;
}

EngineDone Busy() {
  EngineDone done;
  done.id = 77;
  done.op = EngineOp::kCheckpoint;
  done.detail = "a script runs";
  return done;
}

TEST(Handover, IsRefusedWhereAStopWouldLoseTheData) {
  const Result r = Step(HandingOver(true), Busy(), kNow);
  EXPECT_THAT(Decided(r), HasSubstr("handover.refused: a script runs"));
  EXPECT_EQ(r.state.phase, Phase::kPrimary);
  const AnswerAdmin* answer = Answered(r);
  ASSERT_NE(answer, nullptr);
  EXPECT_EQ(answer->status, AdminStatus::kRefused);
  EXPECT_EQ(answer->message, "a script runs. b stays the primary");
}

TEST(Handover, GoesOnWhereADiskHasTheData) {
  EXPECT_THAT(Decided(Step(HandingOver(false), Busy(), kNow)), HasSubstr("handover.stop"));
}

TEST(Handover, GoesOnWhenTheMemberShallEnd) {
  State s = HandingOver(true);
  s.shutdown = true;
  EXPECT_THAT(Decided(Step(s, Busy(), kNow)), HasSubstr("handover.stop"));
}

}  // namespace
}  // namespace mainstay::election
