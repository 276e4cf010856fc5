// The Loop of the agents and the coordinator, on Boost.Asio. It also delivers their signals.
//
// Asio's own timers run on CLOCK_MONOTONIC, which stands still in a suspend; so all timers share one timerfd
// on CLOCK_BOOTTIME.
//
// Thread rules: as Loop; Stop and turned_at from any thread.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_ASIO_LOOP_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_ASIO_LOOP_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "agent/runtime/base/loop.h"

namespace boost::asio {
class io_context;
}

namespace mainstay::agent {

class AsioLoop : public Loop {
 public:
  // Aborts the process when there is no timerfd: nothing would be safe.
  AsioLoop();
  ~AsioLoop() override;
  AsioLoop(const AsioLoop&) = delete;
  AsioLoop& operator=(const AsioLoop&) = delete;

  MonoTime Now() const override;
  void Post(std::function<void()> task) override;
  TimerId At(MonoTime when, std::function<void()> task) override;
  void Cancel(TimerId id) override;

  // From now on SIGTERM, SIGINT and SIGHUP call `handler` on the loop. Call it once.
  void HandleSignals(std::function<void(int signal)> handler);
  void Run();  // until Stop
  void RunFor(Duration duration);
  void Stop();

  boost::asio::io_context& io();  // for servers and descriptors
  // When a timer last ran.
  MonoTime turned_at() const { return MonoTime::FromNanos(turned_at_.load(std::memory_order_relaxed)); }

 private:
  struct Asio;
  using Key = std::pair<MonoTime, TimerId>;
  void AwaitSignal();
  void Wait();
  void Fire();
  void Rearm();

  const std::unique_ptr<Asio> asio_;
  std::function<void(int)> on_signal_;
  std::map<Key, std::function<void()>> timers_;
  std::map<TimerId, MonoTime> when_;
  TimerId next_id_ = 1;
  MonoTime armed_ = MonoTime::Never();
  bool firing_ = false;
  std::atomic<int64_t> turned_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_ASIO_LOOP_H_
