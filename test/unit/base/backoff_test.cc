#include "lib/base/backoff.h"

#include <gtest/gtest.h>

namespace mainstay {
namespace {

using namespace std::chrono_literals;

TEST(Backoff, DoublesUpToItsLimit) {
  Backoff exact(100ms, 1s), jittered = exact;
  for (const Duration delay : {100ms, 200ms, 400ms, 800ms, 1000ms, 1000ms}) {
    EXPECT_EQ(exact.NextDelay(), delay);
    const Duration random = jittered.NextJitteredDelay();
    EXPECT_GE(random, delay / 2);
    EXPECT_LE(random, delay);
  }
  EXPECT_EQ(exact.failures(), 6);
  exact.Reset();
  EXPECT_EQ(exact.failures(), 0);
  EXPECT_EQ(exact.NextDelay(), 100ms);
}

TEST(Backoff, SaysWhenAnAttemptIsDue) {
  Backoff backoff(100ms, 5s);
  const MonoTime now = MonoTime::FromNanos(0);
  EXPECT_TRUE(backoff.Due(now));
  backoff.Failed(now);
  EXPECT_FALSE(backoff.Due(now + 99ms));
  EXPECT_TRUE(backoff.Due(now + 100ms));
  for (int i = 0; i < 100; ++i) backoff.Failed(now);
  EXPECT_EQ(backoff.due_at(), now + 5s);
  backoff.Reset();
  EXPECT_TRUE(backoff.Due(now));
}

}  // namespace
}  // namespace mainstay
