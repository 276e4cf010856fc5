// CheckTiming's advice: a value that it names is positive and passes the check.
#include "lib/election/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

namespace mainstay::election {
namespace {

Settings TimingInMillis(int lease, int validity, int renew = 500) {
  Settings s;
  s.lease = std::chrono::milliseconds(lease);
  s.validity = std::chrono::milliseconds(validity);
  s.renew = std::chrono::milliseconds(renew);
  s.fence = std::chrono::seconds(2);
  s.suspicion = std::chrono::seconds(3);
  s.freeze_wait = std::chrono::seconds(1);
  s.rho = 0.001;
  return s;
}

TEST(TimingAdvice, OmitsValidityIfTheFenceAloneExceedsTheLease) {
  EXPECT_THAT(CheckTiming(TimingInMillis(2000, 50000)),
              ::testing::EndsWith("raise election.lease to at least 52.103 s\n"));
}

TEST(TimingAdvice, TheAdvisedLeaseOrValidityPasses) {
  EXPECT_THAT(CheckTiming(TimingInMillis(10000, 9000)),
              ::testing::EndsWith("at least 11.021 s or lower election.validity to at most 7.982 s\n"));
  EXPECT_EQ(CheckTiming(TimingInMillis(11021, 9000)), "");
  EXPECT_EQ(CheckTiming(TimingInMillis(10000, 7982)), "");
}

TEST(TimingAdvice, TheAdvisedRenewalIntervalPasses) {
  EXPECT_THAT(CheckTiming(TimingInMillis(10000, 2000, 1000)),
              ::testing::EndsWith("lower election.renew to at most 0.666 s\n"));
  EXPECT_EQ(CheckTiming(TimingInMillis(10000, 2000, 666)), "");
}

}  // namespace
}  // namespace mainstay::election
