#include "lib/elector/wake.h"

#include <errno.h>
#include <linux/futex.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <climits>
#include <mutex>

namespace mainstay::elector {
namespace {

std::atomic<uint32_t> g_wakes{0};
std::atomic<bool> g_caught{false};

std::mutex g_signals_mutex;
int g_signal_users = 0;
struct sigaction g_former_term, g_former_int;

void OnStopSignal(int /*number*/) {
  g_caught = true;
  WakeAll();
}

}  // namespace

void WakeAll() {
  const int saved = errno;
  ++g_wakes;
  syscall(SYS_futex, &g_wakes, FUTEX_WAKE_PRIVATE, INT_MAX, nullptr, nullptr, 0);
  errno = saved;
}

void WaitUntil(const std::function<bool()>& done, MonoTime deadline) {
  // The futex does not count the time in which the machine is suspended.
  constexpr Duration kLongest = std::chrono::milliseconds(999);
  for (;;) {
    const uint32_t wakes = g_wakes;
    const Duration left = deadline - BootClock().Now();
    if (done() || left <= Duration::zero()) return;
    timespec timeout{};
    timeout.tv_nsec = std::min(left, kLongest).count();
    syscall(SYS_futex, &g_wakes, FUTEX_WAIT_PRIVATE, wakes, &timeout, nullptr, 0);
  }
}

StopSignals::StopSignals() {
  const std::lock_guard<std::mutex> lock(g_signals_mutex);
  if (g_signal_users++ > 0) return;
  struct sigaction action {};
  action.sa_handler = OnStopSignal;
  action.sa_flags = SA_RESTART;
  sigaction(SIGTERM, &action, &g_former_term);
  sigaction(SIGINT, &action, &g_former_int);
}

StopSignals::~StopSignals() {
  const std::lock_guard<std::mutex> lock(g_signals_mutex);
  if (--g_signal_users > 0) return;
  sigaction(SIGTERM, &g_former_term, nullptr);
  sigaction(SIGINT, &g_former_int, nullptr);
  g_caught = false;
}

bool StopSignals::Caught() { return g_caught; }

}  // namespace mainstay::elector
