// Tells whether something that is retried keeps failing, so that one failure is no warning and many are.
//
// Thread rules: any thread.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_FAILURE_STREAK_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_FAILURE_STREAK_H_

#include <algorithm>
#include <mutex>
#include <string>
#include <utility>

#include "lib/base/time.h"

namespace mainstay::agent {

class FailureStreak {
 public:
  static constexpr Duration kLasting = std::chrono::seconds(15);

  // The result of an attempt; "": it succeeded.
  void Add(std::string error, MonoTime now) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (error_.empty()) first_ = now;
    last_ = now;
    error_ = std::move(error);
  }

  // The last error if attempts have failed for kLasting, else "". Only attempts after `from` count: what
  // failed while the broker was down, and waits for its next attempt, is no news.
  std::string Lasting(MonoTime from = MonoTime()) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return !error_.empty() && last_ - std::max(first_, from) >= kLasting ? error_ : "";
  }

 private:
  mutable std::mutex mutex_;
  std::string error_;
  MonoTime first_, last_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_FAILURE_STREAK_H_
