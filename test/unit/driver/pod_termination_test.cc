// When a terminating pod goes on to its handover. Times are simulated.
#include "agent/driver/pod_termination.h"

#include <gtest/gtest.h>

#include <optional>

#include "test/unit/runtime/sim_loop.h"

namespace mainstay::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class DelayingPublisher : public NoRolePublisher {
 public:
  explicit DelayingPublisher(std::optional<Duration> delay) : delay_(delay) {}
  void AskHandoverDelay(std::function<void(Duration)> done) override {
    if (delay_) done(*delay_);
  }

 private:
  const std::optional<Duration> delay_;  // none: the API server does not answer
};

Duration TimeToHandover(bool leads, std::optional<Duration> delay, Duration latest) {
  SimLoop loop;
  DelayingPublisher publisher(delay);
  const MonoTime began = loop.Now();
  Duration took = Duration::max();
  PodTermination end(&loop, &publisher,
                     {.unwell = [] { return std::vector<election::Name>(); },
                      .waits = [](const std::vector<election::Name>&) {},
                      .go = [&] { took = loop.Now() - began; }});
  end.Begin(began + latest, leads);
  loop.RunFor(seconds(100));
  return took;
}

TEST(PodTermination, OnlyAPrimaryWaitsForItsServiceAndNeverTooLong) {
  EXPECT_EQ(TimeToHandover(true, seconds(2), seconds(60)), seconds(2));
  EXPECT_EQ(TimeToHandover(false, seconds(2), seconds(60)), seconds(0));
  EXPECT_EQ(TimeToHandover(true, seconds(0), seconds(60)), seconds(0));
  EXPECT_EQ(TimeToHandover(true, seconds(2), seconds(1)), seconds(1));
  EXPECT_EQ(TimeToHandover(true, std::nullopt, seconds(60)), milliseconds(500));
}

}  // namespace
}  // namespace mainstay::agent
