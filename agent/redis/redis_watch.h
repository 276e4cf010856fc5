// Copies Redis' in-memory logs to the agent's output: slow log, ACL log, latency monitor and kills, each entry
// one line of mainstay.log/v1 (docs/AUDIT.md), and a line that says how many were missed.
//
// It runs on a low-priority thread with its own session over the unix socket. It polls every two seconds (one
// round trip if nothing happened) and reads at most 256 entries of each log per poll. A hung server gets only
// one pending request. If standard output is not read, this thread waits, and the entries that Redis drops
// meanwhile are counted. Neither the loop nor the probe waits for it.
//
// Thread rules: Configure from any thread; Start and Stop once, on the loop.
#ifndef MAINSTAY_AGENT_REDIS_REDIS_WATCH_H_
#define MAINSTAY_AGENT_REDIS_REDIS_WATCH_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "agent/runtime/base/part.h"
#include "agent/runtime/output_thread.h"
#include "lib/audit/audit.h"
#include "lib/engine/redis/metrics_session.h"

namespace mainstay::agent {

struct RedisWatchOptions {
  engine::redis::MetricsLogin login;
  Duration interval = std::chrono::seconds(2);
  Duration patience = std::chrono::milliseconds(500);     // timeout of one poll
  std::shared_ptr<const std::atomic<int64_t>> own_kills;  // calls of CLIENT KILL by the engine; may be null
};

class RedisWatch final : public Part {
 public:
  RedisWatch(RedisWatchOptions options, audit::Log* out);
  ~RedisWatch() override;  // Stop
  RedisWatch(const RedisWatch&) = delete;
  RedisWatch& operator=(const RedisWatch&) = delete;

  void Configure(const Config& config) override;  // minimum level and rate; denials have no rate limit
  void Start() override;
  bool Stop(Duration patience) override;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_REDIS_REDIS_WATCH_H_
