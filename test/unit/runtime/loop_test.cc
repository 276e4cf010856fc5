// The loop, the workers and the list of parts, on real threads.
#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/part.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/log.h"

namespace mainstay::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Worker, IsBoundedAndLeavesAHangingJobBehind) {
  SetLogOptions({.level = LogLevel::kError, .format = LogFormat::kText, .fd = 2});
  auto release = std::make_shared<std::promise<void>>();
  std::shared_future<void> gate = release->get_future().share();
  std::promise<void> begun;
  ThreadWorker worker("w", 2);
  ASSERT_TRUE(worker.Run([gate, &begun] {
    begun.set_value();
    gate.wait();
  }));
  begun.get_future().wait();
  EXPECT_TRUE(worker.Run([] {}));
  EXPECT_TRUE(worker.Run([] {}));
  EXPECT_FALSE(worker.Run([] {})) << "two wait already";
  EXPECT_FALSE(worker.Stop(milliseconds(50))) << "the first job hangs";
  EXPECT_FALSE(worker.Run([] {})) << "stopped";
  release->set_value();
  std::this_thread::sleep_for(milliseconds(100));  // the thread that was left behind ends by itself
}

TEST(Loop, TimersRunInOrderAndCancelledOnesNever) {
  AsioLoop loop;
  std::string ran;
  const MonoTime now = loop.Now();
  loop.At(now + milliseconds(20), [&] { ran += 'c'; });
  loop.At(now + milliseconds(10), [&] { ran += 'b'; });
  loop.At(now - seconds(1), [&] { ran += 'a'; });
  const TimerId never = loop.At(now + milliseconds(5), [&] { ran += 'x'; });
  loop.At(MonoTime::Never(), [&] { ran += 'y'; });
  loop.Cancel(never);
  std::thread other([&] { loop.Post([&] { ran += 'p'; }); });
  other.join();
  loop.RunFor(milliseconds(200));
  EXPECT_EQ(ran, "pabc");
}

// A time-out that was not needed wakes nobody.
TEST(Loop, ACancelledTimerDoesNotRing) {
  AsioLoop loop;
  const MonoTime now = loop.Now();
  const TimerId first = loop.At(now + milliseconds(10), [] {});
  const TimerId second = loop.At(now + milliseconds(20), [] {});
  loop.Cancel(first);
  loop.Cancel(second);
  EXPECT_EQ(loop.io().run_for(milliseconds(100)), 0U);
  bool ran = false;
  loop.At(loop.Now() + milliseconds(5), [&] { ran = true; });
  loop.RunFor(milliseconds(200));
  EXPECT_TRUE(ran);
}

class TracedPart : public Part {
 public:
  TracedPart(std::string name, std::string* trace, bool hangs)
      : name_(std::move(name)), trace_(trace), hangs_(hangs) {}
  void Start() override { *trace_ += " start:" + name_; }
  void Leave() override { *trace_ += " leave:" + name_; }
  bool Stop(Duration timeout) override {
    *trace_ += " stop:" + name_ + std::to_string(timeout / seconds(1));
    return !hangs_;
  }

 private:
  const std::string name_;
  std::string* const trace_;
  const bool hangs_;
};

TEST(PartList, StopsInReverseAndGoesOnAfterAHungPart) {
  std::string trace;
  TracedPart a("a", &trace, false);
  TracedPart b("b", &trace, true);
  PartList parts;
  parts.Add(&a, seconds(2));
  parts.Add(nullptr);
  parts.Add(&b);
  parts.Start();
  parts.Leave();
  EXPECT_FALSE(parts.Stop());
  EXPECT_EQ(trace, " start:a start:b leave:b leave:a stop:b1 stop:a2");
}

}  // namespace
}  // namespace mainstay::agent
