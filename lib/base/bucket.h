// A token bucket for rate limiting: `rate` tokens per second, up to `burst`.
//
//   Bucket b{.rate = 20, .burst = 40};
//   if (b.Left(now) >= 1) b.Pay(1, now);
//
// Paying more than is left creates a debt of at most one burst, so no caller waits longer than
// 2 * burst / rate. A new bucket is full.
#ifndef MAINSTAY_LIB_BASE_BUCKET_H_
#define MAINSTAY_LIB_BASE_BUCKET_H_

#include <algorithm>

#include "lib/base/time.h"

namespace mainstay {

struct Bucket {
  double rate = 0;   // tokens per second
  double burst = 0;  // capacity
  double tokens = 0;
  MonoTime at;  // when `tokens` was last updated; the distant past: never

  double Left(MonoTime now) const {
    if (at.is_past()) return burst;
    const double seconds = std::chrono::duration<double>(std::max(Duration::zero(), now - at)).count();
    return std::min(burst, tokens + rate * seconds);
  }
  void Pay(double amount, MonoTime now) {
    tokens = std::max(Left(now) - amount, -burst);
    at = std::max(at, now);
  }
};

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_BUCKET_H_
