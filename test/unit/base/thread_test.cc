#include "lib/base/thread.h"

#include <gtest/gtest.h>
#include <linux/futex.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <fstream>
#include <future>
#include <mutex>
#include <optional>

namespace mainstay {
namespace {

using namespace std::chrono_literals;

TEST(BoundedThread, IsJoinedOnceItHasEnded) {
  const auto ran = std::make_shared<std::atomic<bool>>(false);
  BoundedThread thread("quick", [ran] { *ran = true; });
  EXPECT_FALSE(thread.current());
  EXPECT_TRUE(thread.Join(10s));
  EXPECT_TRUE(*ran);
  EXPECT_FALSE(thread.joinable());
  EXPECT_TRUE(thread.Join(0s)) << "there is none any more";
  thread.Join();
  EXPECT_TRUE(BoundedThread().Join(0s)) << "there never was one";
}

TEST(BoundedThread, IsLeftBehindWhenItHangs) {
  std::promise<void> go_on;
  const auto ended = std::make_shared<std::promise<void>>();
  BoundedThread thread("hangs", [wait = go_on.get_future().share(), ended] {
    wait.wait();
    ended->set_value();
  });
  const MonoTime began = BootClock().Now();
  EXPECT_FALSE(thread.Join(50ms));
  EXPECT_GE(BootClock().Now() - began, 50ms);
  EXPECT_FALSE(thread.joinable());
  go_on.set_value();
  EXPECT_EQ(ended->get_future().wait_for(10s), std::future_status::ready) << "it goes on alone";
}

TEST(BoundedThread, LeavesItselfBehind) {
  const auto thread = std::make_shared<BoundedThread>();
  std::promise<void> made;
  const auto left = std::make_shared<std::promise<bool>>();
  *thread = BoundedThread("itself", [left, thread, begin = made.get_future().share()] {
    begin.wait();
    const bool current = thread->current();
    thread->Join();
    left->set_value(current && !thread->joinable());
  });
  made.set_value();
  EXPECT_TRUE(left->get_future().get());
}

// The operation of the futex on which that thread sleeps with a timeout.
std::optional<uint64_t> TimedFutexOperation(pid_t thread) {
  std::ifstream call("/proc/self/task/" + std::to_string(thread) + "/syscall");
  uint64_t number = 0, address = 0, operation = 0, value = 0, timeout = 0;
  call >> number >> std::hex >> address >> operation >> value >> timeout;
  if (!call || (operation & FUTEX_CMD_MASK) != FUTEX_WAIT_BITSET || timeout == 0) return std::nullopt;
  return operation;
}

// That depends on how libstdc++ was configured: see MAINSTAY_HAVE_CLOCKWAIT.
TEST(TimedWait, IgnoresTheWallClock) {
  std::mutex mutex;
  std::condition_variable changed;
  bool done = false;
  std::promise<pid_t> id;
  std::thread waiter = StartThread("waiter", [&] {
    std::unique_lock lock(mutex);
    id.set_value(gettid());
    changed.wait_for(lock, 60s, [&] { return done; });
  });
  const pid_t thread = id.get_future().get();
  std::optional<uint64_t> operation;
  for (const MonoTime end = BootClock().Now() + 30s; !operation && BootClock().Now() < end; usleep(1000)) {
    operation = TimedFutexOperation(thread);
  }
  {
    const std::lock_guard lock(mutex);
    done = true;
  }
  changed.notify_one();
  waiter.join();
  EXPECT_EQ(operation, FUTEX_WAIT_BITSET | FUTEX_PRIVATE_FLAG)
      << "FUTEX_CLOCK_REALTIME is " << FUTEX_CLOCK_REALTIME;
}

}  // namespace
}  // namespace mainstay
