// Waiting that a signal handler can end, which a condition variable cannot offer. All electors of a process
// share one futex, so that a handler needs no pointer to any of them.
#ifndef MAINSTAY_LIB_ELECTOR_WAKE_H_
#define MAINSTAY_LIB_ELECTOR_WAKE_H_

#include <functional>

#include "lib/base/time.h"

namespace mainstay::elector {

// Lets every WaitUntil check its condition. Async-signal-safe.
void WakeAll();
// Returns when `done` is true, or at `deadline`. Whoever makes it true calls WakeAll afterwards.
void WaitUntil(const std::function<bool()>& done, MonoTime deadline);

// Catches SIGTERM and SIGINT for as long as one of these exists, then puts the former handlers back.
class StopSignals {
 public:
  StopSignals();
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;
  static bool Caught();
};

}  // namespace mainstay::elector

#endif  // MAINSTAY_LIB_ELECTOR_WAKE_H_
