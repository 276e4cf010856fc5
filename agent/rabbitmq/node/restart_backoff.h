// Exponential restart backoff for a crashed broker, so that a crash loop is cheap and visible. Five minutes
// of uptime reset it.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_RESTART_BACKOFF_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_RESTART_BACKOFF_H_

#include "lib/base/backoff.h"
#include "lib/base/time.h"

namespace mainstay::agent {

class RestartBackoff {
 public:
  void Saw(bool running, MonoTime now) {
    if (running && !ran_) started_ = now;
    if (ran_ && !running) {
      if (now - started_ >= kSettled) backoff_.Reset();
      Failed(now);
    }
    ran_ = running;
  }
  // It could not be started.
  void Failed(MonoTime now) { backoff_.Failed(now); }
  bool Due(MonoTime now) const { return backoff_.Due(now); }

 private:
  static constexpr Duration kSettled = std::chrono::minutes(5);

  bool ran_ = false;
  MonoTime started_;
  Backoff backoff_{std::chrono::seconds(1), std::chrono::seconds(60)};
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_RESTART_BACKOFF_H_
