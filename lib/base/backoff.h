// Exponential backoff for retries: the delay doubles with each failure, up to a limit.
//
//   Backoff backoff(200ms, 30s);
//   while (!Try()) Wait(backoff.NextDelay());          // a loop that waits
//   if (backoff.Due(now) && !Try()) backoff.Failed(now);  // a caller that comes by regularly
//
// Thread rules: one thread at a time.
#ifndef MAINSTAY_LIB_BASE_BACKOFF_H_
#define MAINSTAY_LIB_BASE_BACKOFF_H_

#include <cstdint>

#include "lib/base/time.h"

namespace mainstay {

class Backoff {
 public:
  constexpr Backoff(Duration first, Duration longest) : first_(first), longest_(longest), next_(first) {}

  // Counts a failure, and returns how long to wait.
  Duration NextDelay();
  // The same, but a random time between half of the delay and all of it, so that the clients of a recovering
  // server do not all return at once.
  Duration NextJitteredDelay();

  // Counts a failure, after which no attempt is due for NextDelay().
  void Failed(MonoTime now) { due_at_ = now + NextDelay(); }
  bool Due(MonoTime now) const { return now >= due_at_; }
  MonoTime due_at() const { return due_at_; }

  int64_t failures() const { return failures_; }  // since the last Reset
  void Reset() { *this = Backoff(first_, longest_); }

 private:
  Duration first_, longest_, next_;
  MonoTime due_at_;
  int64_t failures_ = 0;
};

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_BACKOFF_H_
