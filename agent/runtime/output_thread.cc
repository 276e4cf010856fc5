#include "agent/runtime/output_thread.h"

#include "agent/config/config.h"

#include <algorithm>
#include <utility>

namespace mainstay::agent {

using std::chrono::milliseconds;
using std::chrono::seconds;

LogRelayOptions RelayOptions(const Config& config) {
  LogRelayOptions o;
  switch (config.database_log.level) {
    case LogLevel::kDebug:
      o.least = audit::LogSeverity::kDebug;
      break;
    case LogLevel::kInfo:
      o.least = audit::LogSeverity::kInfo;
      break;
    case LogLevel::kWarn:
      o.least = audit::LogSeverity::kWarn;
      break;
    case LogLevel::kError:
      o.least = audit::LogSeverity::kError;
      break;
  }
  o.rate = config.database_log.rate;
  o.burst = config.database_log.burst;
  return o;
}

bool LogLimit::Allow(MonoTime now) {
  if (rate_ <= 0) return true;
  if (tokens_ < 0) {
    tokens_ = static_cast<double>(burst_);
  } else {
    const double passed = std::chrono::duration<double>(now - filled_).count();
    tokens_ = std::min(static_cast<double>(burst_), tokens_ + passed * static_cast<double>(rate_));
  }
  filled_ = now;
  if (now < closed_until_) return false;
  if (tokens_ >= 1) {
    tokens_ -= 1;
    return true;
  }
  closed_until_ = now + seconds(1);
  return false;
}

void OutputThread::Configure(const LogRelayOptions& options) {
  std::lock_guard lock(mutex_);
  options_ = options;
  changed_ = true;
}

void OutputThread::TakeOptions() {
  std::lock_guard lock(mutex_);
  if (!std::exchange(changed_, false)) return;
  least = options_.least;
  limit.Set(options_.rate, options_.burst);
}

bool OutputThread::Put(const std::function<std::string(const audit::Identity&, uint64_t, int64_t)>& format) {
  while (!out->Offer(format)) {
    if (stopping) return false;
    out->WaitRoom(milliseconds(100));
  }
  return true;
}

}  // namespace mainstay::agent
