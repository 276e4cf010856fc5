// KubeElector before it sends anything: its options, and the waiting that signals end.
#include "lib/elector/setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <thread>

#include "lib/elector/wake.h"
#include "lib/lease/memory_store.h"
#include "test/waits.h"

namespace mainstay::elector {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

TEST(ElectorSetup, TheDefaultsAreThoseOfTheLeaseElector) {
  const lease::ElectorOptions made = *ElectionOf({.lock = "x"}), usual;
  EXPECT_EQ(std::tie(made.lease, made.validity, made.act, made.renew, made.request, made.retry),
            std::tie(usual.lease, usual.validity, usual.act, usual.renew, usual.request, usual.retry));
}

TEST(ElectorSetup, EveryAcceptedTimingIsSafe) {
  lease::MemoryStore store(std::make_shared<lease::MemoryCell>());
  for (const Duration lease : std::initializer_list<Duration>{1s, 1001ms, 3s, 15s, 137s, 1h}) {
    for (const Duration act : {Duration(1), lease / 7, lease / 2}) {
      const auto options = ElectionOf({.lock = "x", .name = "Host.example", .lease = lease, .act = act});
      ASSERT_TRUE(options.ok()) << options.status();
      EXPECT_EQ(lease::Elector::Create(&store, *options, {}).status(), absl::OkStatus());
    }
  }
}

TEST(ElectorSetup, ErrorsNameTheValue) {
  const auto error = [](KubeElector::Options options) {
    options.kubeconfig = "/nonexistent/kubeconfig";
    return KubeElector(std::move(options)).Run([](const Term&) { ADD_FAILURE(); }).ToString();
  };
  EXPECT_THAT(error({}), HasSubstr("lock is empty"));
  EXPECT_THAT(error({.lock = "x", .lease = 10ms}), HasSubstr("lease is 10ms; it must be from 1s to 1h"));
  EXPECT_THAT(error({.lock = "x", .lease = 3s}), HasSubstr("at most half of lease (3s)"));
  EXPECT_THAT(error({.lock = "x", .act = 0s}), HasSubstr("act is 0"));
  EXPECT_THAT(error({.lock = "x", .min_epoch = -1}), HasSubstr("min_epoch is -1"));
  EXPECT_THAT(error({.lock = "x"}), HasSubstr("/nonexistent/kubeconfig"));
}

TEST(ElectorWake, ASignalEndsTheWaitAndTheProgramGetsItsHandlerBack) {
  static volatile sig_atomic_t own = 0;
  const auto former = signal(SIGTERM, [](int) { own = 1; });
  {
    const StopSignals first;
    { const StopSignals second; }
    std::thread waiter([] { WaitUntil(StopSignals::Caught, BootClock().Now() + 60s); });
    const Stopwatch watch;
    raise(SIGTERM);
    waiter.join();
    EXPECT_LT(watch.Elapsed(), 30s);
    EXPECT_TRUE(StopSignals::Caught());
    EXPECT_FALSE(own);
  }
  EXPECT_FALSE(StopSignals::Caught());
  raise(SIGTERM);
  EXPECT_TRUE(own);
  signal(SIGTERM, former);
}

}  // namespace
}  // namespace mainstay::elector
