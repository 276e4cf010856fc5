#include "lib/lease/bounded_worker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <vector>

#include "test/waits.h"

namespace mainstay::lease {
namespace {

using namespace std::chrono_literals;
using Outcome = BoundedWorker::Outcome;

MonoTime In(Duration d) { return BootClock().Now() + d; }

TEST(BoundedWorker, RunsInOrder) {
  BoundedWorker worker;
  std::vector<int> order;
  for (int i = 0; i < 100; ++i)
    ASSERT_EQ(worker.Run([&order, i] { order.push_back(i); }, In(5s)), Outcome::kDone);
  ASSERT_EQ(order.size(), 100u);
  EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
}

// Blocks the worker's thread until it is released.
struct HangingCall {
  std::atomic<bool> released{false}, ended{false};
};

std::shared_ptr<HangingCall> Hang(BoundedWorker* worker) {
  auto call = std::make_shared<HangingCall>();
  const auto hang = [call] {
    EXPECT_TRUE(Eventually([&] { return call->released.load(); })) << "somebody waited for this call";
    call->ended = true;
  };
  // Tried again if the deadline passed before the worker's thread got a CPU.
  Outcome outcome = Outcome::kNotBegun;
  EXPECT_TRUE(Eventually([&] {
    outcome = worker->Run(hang, In(50ms));
    return outcome != Outcome::kNotBegun;
  }));
  EXPECT_EQ(outcome, Outcome::kHangs);
  return call;
}

TEST(BoundedWorker, ACallThatHangsCostsTheDeadlineAndWhatWaitsIsNeverBegun) {
  const auto begun = std::make_shared<std::atomic<int>>(0);
  const MonoTime begin = BootClock().Now();
  {
    BoundedWorker worker;
    const auto call = Hang(&worker);
    EXPECT_EQ(worker.Run([begun] { ++*begun; }, In(50ms)), Outcome::kNotBegun);
    EXPECT_LT(BootClock().Now() - begin, 10s);
    call->released = true;
    EXPECT_EQ(worker.Run([begun] { EXPECT_EQ(*begun, 0) << "given up means never"; }, In(10s)),
              Outcome::kDone);
    EXPECT_EQ(worker.Run([begun] { ++*begun; }, In(10s)), Outcome::kDone);
  }
  EXPECT_EQ(*begun, 1);
}

TEST(BoundedWorker, TheDestructorDoesNotWaitForEver) {
  auto worker = std::make_unique<BoundedWorker>();
  const auto call = Hang(worker.get());
  const Stopwatch stopwatch;
  worker.reset();
  EXPECT_LT(stopwatch.Elapsed(), 3s);
  EXPECT_FALSE(call->ended);
  call->released = true;
  EXPECT_TRUE(Eventually([&] { return call->ended.load(); }));
}

}  // namespace
}  // namespace mainstay::lease
