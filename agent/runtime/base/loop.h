// The event loop: the one thread that owns all state of the agent. It runs timers on CLOCK_BOOTTIME and tasks
// posted by other threads.
//
//   loop.Post([this] { ... });                              // any thread
//   TimerId t = loop.At(loop.Now() + 500ms, [this] {...});  // loop thread; once
//
// The programs run AsioLoop (asio_loop.h). Tests bring a loop with simulated time (test/unit/runtime/sim_loop.h).
//
// Thread rules: Post and Now from any thread; everything else on the loop. Callbacks must not block.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_LOOP_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_LOOP_H_

#include <cstdint>
#include <functional>

#include "lib/base/time.h"

namespace mainstay::agent {

using TimerId = uint64_t;  // 0: none

class Loop {
 public:
  virtual ~Loop() = default;
  virtual MonoTime Now() const = 0;
  virtual void Post(std::function<void()> task) = 0;
  // Runs `task` once at `when`: at once if that is past, never if it is MonoTime::Never().
  virtual TimerId At(MonoTime when, std::function<void()> task) = 0;
  // Ignores 0 and timers that have already run.
  virtual void Cancel(TimerId id) = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_LOOP_H_
