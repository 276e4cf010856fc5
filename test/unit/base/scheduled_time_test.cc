#include "lib/base/scheduled_time.h"

#include <gtest/gtest.h>

namespace mainstay {
namespace {

TEST(ScheduledTime, IsDueAtItsTimeAndMissedAfterTheGrace) {
  const ScheduledTime at(5000);
  EXPECT_FALSE(at.IsDue(4999));
  EXPECT_TRUE(at.IsDue(5000));
  EXPECT_FALSE(at.IsMissed(5100, 100));
  EXPECT_TRUE(at.IsMissed(5101, 100));
}

TEST(ScheduledTime, NeitherSpinsNorOversleeps) {
  EXPECT_EQ(ScheduledTime(5000).UntilNextCheck(4750), std::chrono::milliseconds(250));
  EXPECT_EQ(ScheduledTime(5000).UntilNextCheck(5000), std::chrono::seconds(1));
  constexpr int64_t kYear2400 = 13569465600000;  // overflows as nanoseconds
  EXPECT_EQ(ScheduledTime(kYear2400).UntilNextCheck(0), std::chrono::seconds(10));
}

}  // namespace
}  // namespace mainstay
