// The timing of work that an operator scheduled by the wall clock, such as a switchover at night.
//
// Units: milliseconds since 1970-01-01 UTC.
#ifndef MAINSTAY_LIB_BASE_SCHEDULED_TIME_H_
#define MAINSTAY_LIB_BASE_SCHEDULED_TIME_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "lib/base/time.h"

namespace mainstay {

class ScheduledTime {
 public:
  explicit ScheduledTime(int64_t unix_ms) : at_ms_(unix_ms) {}

  bool IsDue(int64_t now_ms) const { return now_ms >= at_ms_; }
  bool IsMissed(int64_t now_ms, int64_t grace_ms) const { return now_ms - at_ms_ > grace_ms; }
  // How long to sleep. Never long, because the wall clock may step; never zero, because work that is due and
  // still scheduled could not start.
  Duration UntilNextCheck(int64_t now_ms) const {
    return std::chrono::milliseconds(IsDue(now_ms) ? kRetryMs : std::min(at_ms_ - now_ms, kMaxSleepMs));
  }

 private:
  static constexpr int64_t kRetryMs = 1000;
  static constexpr int64_t kMaxSleepMs = 10000;

  int64_t at_ms_;
};

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_SCHEDULED_TIME_H_
