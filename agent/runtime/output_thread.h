// Base class for the threads that write database log lines to standard output,
// with a minimum level and a rate limit.
//
// Thread rules: as background_thread.h; Configure from any thread.
#ifndef MAINSTAY_AGENT_RUNTIME_OUTPUT_THREAD_H_
#define MAINSTAY_AGENT_RUNTIME_OUTPUT_THREAD_H_

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

#include "agent/runtime/base/background_thread.h"
#include "lib/audit/audit.h"
#include "lib/audit/database_log.h"
#include "lib/base/time.h"

namespace mainstay::agent {

struct Config;

// A token bucket of lines per second. Once it is empty, all lines are refused for one second.
class LogLimit {
 public:
  void Set(int64_t rate, int64_t burst) {
    rate_ = rate;
    burst_ = burst;
  }
  bool Allow(MonoTime now);

 private:
  int64_t rate_ = 0, burst_ = 0;  // rate 0: no limit
  double tokens_ = -1;            // < 0: not begun
  MonoTime filled_;
  MonoTime closed_until_;
};

struct LogRelayOptions {
  audit::LogSeverity least = audit::LogSeverity::kInfo;
  int64_t rate = 1000;  // of classes log and slow_query; 0: no limit
  int64_t burst = 5000;
};

// The minimum level and the rate limit of the database's log.
LogRelayOptions RelayOptions(const Config& config);

class OutputThread : public BackgroundThread {
 public:
  explicit OutputThread(audit::Log* log) : out(log) {}

  void Configure(const LogRelayOptions& options);

 protected:
  void TakeOptions();  // into `least` and `limit`, if they changed
  // Writes a line, waiting as long as standard output is blocked. False: Stop was called.
  bool Put(const std::function<std::string(const audit::Identity&, uint64_t, int64_t)>& format);

  audit::Log* const out;
  audit::LogSeverity least = audit::LogSeverity::kInfo;
  LogLimit limit;

 private:
  std::mutex mutex_;  // guards what follows
  LogRelayOptions options_;
  bool changed_ = true;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_OUTPUT_THREAD_H_
