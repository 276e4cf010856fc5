// Sets up the agent's standard output (docs/AUDIT.md): the audit log, the database's log and, for Redis, the
// slow log, ACL log and latency events.
//
//   Outputs out(config, boot);       // before anything that logs
//   out.WatchRedisLogs(config, kills);   // Redis only, once its engine exists
//   out.Start();                     // threads
//   bool all = out.Stop(seconds(1)); // also flushes the output
//
// Thread rules: loop only; the log that audit() returns accepts lines from any thread.
#ifndef MAINSTAY_AGENT_SIDECAR_OUTPUTS_H_
#define MAINSTAY_AGENT_SIDECAR_OUTPUTS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "agent/sidecar/log_relay.h"
#include "agent/sidecar/redis_watch.h"
#include "lib/audit/audit.h"

namespace mainstay::agent {

// The minimum level and the rate limit of the database's log.
LogRelayOptions RelayOptions(const Config& config);

class Outputs {
 public:
  // `boot`: identity of this run of the agent.
  Outputs(const Config& config, const std::string& boot);

  audit::Log* audit() const { return audit_; }  // null: switched off
  // The log for additional database lines; null if the database's log is switched off.
  audit::Log* database_log() const { return relay_ == nullptr ? nullptr : log_.get(); }
  // `own_kills`: calls of CLIENT KILL by the engine.
  void WatchRedisLogs(const Config& config, std::shared_ptr<const std::atomic<int64_t>> own_kills);
  // `line` gets every line of the database's log, including filtered ones. Call before Start.
  void WatchLog(std::function<void(const audit::DatabaseLine&)> line);
  void Start();
  void Configure(const Config& config);
  // False: a thread did not end in time and was left behind.
  bool Stop(Duration patience);

 private:
  std::unique_ptr<audit::Log> log_;  // null: nothing is printed
  audit::Log* audit_ = nullptr;
  std::unique_ptr<LogRelay> relay_;         // null: the database's log is not passed on
  std::unique_ptr<RedisWatch> redis_logs_;  // null: another engine, or not passed on
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_OUTPUTS_H_
