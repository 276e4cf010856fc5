// Waits and time bounds that hold on a busy machine.
#ifndef MAINSTAY_TEST_WAITS_H_
#define MAINSTAY_TEST_WAITS_H_

#include <chrono>
#include <cstdint>
#include <fstream>
#include <thread>

#include "lib/base/time.h"

namespace mainstay {

// Polls until `condition` holds. False: it did not within `timeout`, which only a failing test waits out.
template <typename Condition>
[[nodiscard]] bool Eventually(const Condition& condition, Duration timeout = std::chrono::seconds(20)) {
  const MonoTime deadline = BootClock().Now() + timeout;
  for (;;) {
    const bool last_try = BootClock().Now() >= deadline;
    if (condition()) return true;
    if (last_try) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

// For the upper bound of a call that must keep its deadline: measures real time, less the time for which the
// kernel kept this thread waiting for a CPU. Use it on one thread only.
class Stopwatch {
 public:
  Duration Elapsed() const { return Read() - start_; }

 private:
  static MonoTime Read() {
    int64_t on_cpu_ns = 0, in_run_queue_ns = 0;  // stay 0 on a kernel without these statistics
    std::ifstream("/proc/thread-self/schedstat") >> on_cpu_ns >> in_run_queue_ns;
    return BootClock().Now() - std::chrono::nanoseconds(in_run_queue_ns);
  }

  const MonoTime start_ = Read();
};

}  // namespace mainstay

#endif  // MAINSTAY_TEST_WAITS_H_
