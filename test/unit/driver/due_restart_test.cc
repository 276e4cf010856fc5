// When a member starts its database once more by itself.
#include "agent/driver/due_restart.h"

#include <gtest/gtest.h>

namespace mainstay::agent {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

MonoTime At(int s) { return MonoTime::FromNanos(int64_t{1'000'000'000} * (1000 + s)); }

TEST(DueRestart, WaitsUntilTheOthersAreWellForAWhile) {
  DueRestart restart;
  DueRestart::Facts f{.due = "max_connections = 50 instead of 100", .possible = true, .others_well = true};
  EXPECT_FALSE(restart.ShouldRestart(f, At(0)));
  EXPECT_FALSE(restart.ShouldRestart(f, At(9)));
  f.others_well = false;  // another member restarts
  EXPECT_FALSE(restart.ShouldRestart(f, At(11)));
  f.others_well = true;
  EXPECT_FALSE(restart.ShouldRestart(f, At(12)));
  EXPECT_FALSE(restart.ShouldRestart(f, At(21)));
  EXPECT_TRUE(restart.ShouldRestart(f, At(22)));
}

TEST(DueRestart, NothingIsDoneWithoutAReasonOrBesideSomethingElse) {
  DueRestart restart;
  for (int s = 0; s < 100; ++s) {
    EXPECT_FALSE(restart.ShouldRestart({.possible = true, .others_well = true}, At(s)));
    EXPECT_FALSE(restart.ShouldRestart({.due = "x", .others_well = true}, At(s)));
  }
}

TEST(DueRestart, StandbysTakeTurnsAndDoNotWaitWithTheirReplay) {
  DueRestart::Facts f{.due = "max_connections = 200 instead of 100", .replay_waits = true, .possible = true};
  DueRestart first, second;
  EXPECT_TRUE(first.ShouldRestart(f, At(0)));
  f.turn = 1;
  EXPECT_FALSE(second.ShouldRestart(f, At(0)));
  EXPECT_TRUE(second.ShouldRestart(f, At(3)));
}

TEST(DueRestart, OneThatDidNotHelpIsRepeatedLessAndLess) {
  DueRestart restart;
  const DueRestart::Facts f{.due = "x", .possible = true, .others_well = true};
  std::vector<int> times;
  for (int s = 0; s < 3 * 3600; ++s)
    if (restart.ShouldRestart(f, At(s))) times.push_back(s);
  ASSERT_EQ(times.size(), 5U);
  EXPECT_GE(times[1] - times[0], 600);
  EXPECT_GE(times[2] - times[1], 1200);
}

}  // namespace
}  // namespace mainstay::agent
