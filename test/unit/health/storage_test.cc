// When test writes show a slow storage, and when that explains a silent database.
#include "lib/health/storage.h"

#include <gtest/gtest.h>

namespace mainstay::health {
namespace {

class TestWrites : public ::testing::Test {
 protected:
  using ms = std::chrono::milliseconds;
  void Write(Duration took, bool ok = true) {
    storage_.Begin(now_);
    now_ += took;
    storage_.End(now_, took, ok);
    now_ += ms(1000);
  }
  MonoTime now_ = MonoTime::FromNanos(1'000'000'000'000);
  Storage storage_{ms(5000)};
};

TEST_F(TestWrites, AHiccupIsNoSlowStorageButThrottlingIs) {
  Write(ms(2000));
  for (int i = 0; i < 40; ++i) {
    EXPECT_FALSE(storage_.IsSlow(now_));
    Write(ms(20));
  }
  for (int i = 0; i < 15; ++i) Write(ms(400));
  EXPECT_TRUE(storage_.IsSlow(now_));
  EXPECT_EQ(storage_.Report(now_).longest, ms(400));
  EXPECT_FALSE(storage_.IsSlow(now_ + Storage::kWindow));
}

TEST_F(TestWrites, OperationsGetMoreTimeOnlyWhileMostWritesAreSlow) {
  for (const int took : {5, 5, 3000}) Write(ms(took));
  EXPECT_EQ(storage_.OperationTime(now_), Duration());
  Write(ms(300));
  EXPECT_EQ(storage_.OperationTime(now_), std::chrono::minutes(1));
  Write(ms(3000));
  EXPECT_EQ(storage_.OperationTime(now_), std::chrono::minutes(2));
}

TEST_F(TestWrites, AWriteCountsBeforeItEnds) {
  storage_.Begin(now_);
  EXPECT_FALSE(storage_.Stall(now_ + ms(500), ms(5000)).has_value());
  const election::StorageStall stall =
      storage_.Stall(now_ + ms(6000), ms(7000)).value_or(election::StorageStall{});
  EXPECT_EQ(stall.since, now_);
  EXPECT_EQ(stall.longest, ms(6000));
  EXPECT_TRUE(storage_.IsSlow(now_ + ms(6000)));
}

TEST_F(TestWrites, ASlowWriteExplainsNeitherALaterSilenceNorAnEndlessOne) {
  Write(ms(1500));
  EXPECT_TRUE(storage_.Stall(now_, ms(5000)).has_value());
  EXPECT_FALSE(storage_.Stall(now_ + ms(5000), ms(5000)).has_value());
  EXPECT_FALSE(storage_.Stall(now_, ms(60'000)).has_value());
}

TEST_F(TestWrites, AVolumeThatCompletesOtherWorkIsBusyForALimitedTime) {
  uint64_t total = 0;
  const auto busy_after = [&](int operations, Duration took, Duration silence = ms(5000)) {
    for (int i = 0; i < 8; ++i) {
      Write(took);
      storage_.CountOperations(now_, total += static_cast<uint64_t>(operations));
    }
    return storage_.Stall(now_, silence).value_or(election::StorageStall{}).busy;
  };
  EXPECT_TRUE(busy_after(300, ms(400)));
  EXPECT_TRUE(busy_after(300, ms(3000), ms(300'000)));
  EXPECT_FALSE(busy_after(300, ms(3000), ms(310'000)));
  EXPECT_FALSE(busy_after(10, ms(3000)));  // it is slow by itself
  EXPECT_FALSE(busy_after(300, ms(20)));   // it does not explain the server's silence
}

TEST_F(TestWrites, AVolumeThatStopsWorkingIsBusyForOnlySomeSeconds) {
  storage_.CountOperations(now_, 0);
  storage_.Begin(now_);
  for (int second = 1; second <= 9; ++second) {
    storage_.CountOperations(now_ + ms(1000) * second, 5000);
    EXPECT_EQ(storage_.IsOverloaded(now_ + ms(1000) * second), second < 8) << second;
  }
}

TEST_F(TestWrites, AFailedWriteIsNoProofOfAQuickStorage) {
  Write(ms(1), /*ok=*/false);
  EXPECT_EQ(storage_.Report(now_).age, Duration::max());
  Write(ms(1));
  EXPECT_EQ(storage_.Report(now_).age, ms(1001));
}

}  // namespace
}  // namespace mainstay::health
