#include "lib/base/bucket.h"

#include <gtest/gtest.h>

namespace mainstay {
namespace {

MonoTime At(double seconds) { return MonoTime::FromNanos(static_cast<int64_t>((1000 + seconds) * 1e9)); }

TEST(Bucket, IsFullAtFirstAndNeverMore) {
  Bucket b{.rate = 2, .burst = 10};
  EXPECT_DOUBLE_EQ(b.Left(At(0)), 10);
  b.Pay(4, At(0));
  EXPECT_DOUBLE_EQ(b.Left(At(0)), 6);
  EXPECT_DOUBLE_EQ(b.Left(At(1)), 8);
  EXPECT_DOUBLE_EQ(b.Left(At(1e9)), 10);
}

TEST(Bucket, ADebtIsABurstAtMost) {
  Bucket b{.rate = 2, .burst = 10};
  b.Pay(1e12, At(0));
  EXPECT_DOUBLE_EQ(b.Left(At(0)), -10);
  EXPECT_DOUBLE_EQ(b.Left(At(10)), 10);
}

TEST(Bucket, EarlierTimeAddsNoTokens) {
  Bucket b{.rate = 2, .burst = 10};
  b.Pay(10, At(5));
  EXPECT_DOUBLE_EQ(b.Left(At(1)), 0);
  b.Pay(0, At(1));  // another thread's, a little late
  EXPECT_DOUBLE_EQ(b.Left(At(6)), 2);
}

}  // namespace
}  // namespace mainstay
