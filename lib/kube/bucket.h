// Rate limit for Kubernetes API calls: a token bucket with two priorities. Urgent calls (lock renewals)
// always pass, and the others wait for the tokens that they used. So the API server sees at most the rate on
// average, and no status write can delay a renewal.
//
// The debt of urgent calls is bounded (lib/base/bucket.h): others wait at most 2 * burst / rate. Units: calls
// per second. Thread rules: thread-safe; never blocks, but returns how long to wait.
#ifndef MAINSTAY_LIB_KUBE_BUCKET_H_
#define MAINSTAY_LIB_KUBE_BUCKET_H_

#include <algorithm>
#include <mutex>

#include "lib/base/bucket.h"
#include "lib/base/time.h"

namespace mainstay::kube {

class TokenBucket {
 public:
  TokenBucket(double rate, double burst) : bucket_{.rate = rate, .burst = burst} {}

  void TakeUrgent(MonoTime now) {
    const std::lock_guard<std::mutex> lock(mutex_);
    bucket_.Pay(1, now);
  }
  // Takes a token and returns zero, or takes none and returns how long to wait.
  Duration Take(MonoTime now) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (now < blocked_until_) return blocked_until_ - now;
    const double left = bucket_.Left(now);
    if (left >= 1) {
      bucket_.Pay(1, now);
      return Duration::zero();
    }
    return std::max<Duration>(
        std::chrono::milliseconds(1),
        std::chrono::duration_cast<Duration>(std::chrono::duration<double>((1 - left) / bucket_.rate)));
  }
  // Holds back non-urgent calls (the server sent Retry-After).
  void Block(MonoTime until) {
    const std::lock_guard<std::mutex> lock(mutex_);
    blocked_until_ = std::max(blocked_until_, until);
  }

 private:
  std::mutex mutex_;
  Bucket bucket_;
  MonoTime blocked_until_;
};

}  // namespace mainstay::kube

#endif  // MAINSTAY_LIB_KUBE_BUCKET_H_
