// Prometheus metrics of Redis, compatible with redis_exporter: collects INFO, LATENCY, SLOWLOG and a few
// parameters. It uses its own connection as the agent's least-privilege user, never the engine's connections.
//
//   auto collector = std::make_shared<RedisMetrics>(login);
//   collector->Configure(settings);
//   metrics::Scraper scraper(collector, {});
//
// A scrape is cheap: it takes one round trip on a persistent connection. Parameters are read again only after
// a restart, when INFO shows a change, or after slow_interval (CONFIG GET * would cost the server more than
// INFO ALL). Histograms are read once a minute, or every slow_interval if that is shorter (LATENCY HISTOGRAM
// costs as much as INFO ALL).
//
// A scrape never hangs: every wait ends at the deadline. The next scrape drains a late reply; meanwhile the
// last values are shown with their age.
//
// The user needs INFO, LATENCY, SLOWLOG, CONFIG|GET and CLIENT|SETNAME. Metrics of a refused command are left
// out, which redis_scrape_collector_success shows.
//
// Thread rules: Collect and Rest on one thread; Configure from any.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_METRICS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_METRICS_H_

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/redis/info/metrics_families.h"
#include "lib/engine/redis/metrics_session.h"
#include "lib/metrics/collector.h"

namespace mainstay::engine::redis {

// Settings that can change at run time.
struct RedisMetricsSettings {
  Duration slow_interval = std::chrono::minutes(2);
  bool histograms = true;  // LATENCY HISTOGRAM: redis_commands_latencies_usec
  size_t commands = 200;   // most commands shown in a per-command family
};

class RedisMetrics : public metrics::Collector {
 public:
  explicit RedisMetrics(MetricsLogin login);

  void Configure(const RedisMetricsSettings& settings);

  metrics::SnapshotPtr Collect(MonoTime deadline) override;
  void Rest() override;
  const char* prefix() const override { return "redis"; }

 private:
  // A group of commands that succeeds or fails on its own.
  enum Part : uint8_t { kInfo, kLatency, kHistograms, kSlowlog, kConfig, kParts };
  struct PartState {
    metrics::FamiliesPtr families;
    MonoTime at;
    bool ok = false;
    bool tried = false;
  };

  void TakeSettings();
  std::vector<MetricsSession::Words> Commands(MonoTime now);
  absl::StatusOr<std::vector<Reply>> RoundTrip(MonoTime now, MonoTime deadline);
  absl::Status Ask(MonoTime deadline);
  absl::Status Answered(const std::vector<Reply>& replies);
  void TakeConfig(const std::vector<Reply>& replies, size_t from);
  void Keep(Part part, bool ok, Families* families);
  void Forget(MonoTime now);
  metrics::FamiliesPtr Own(const absl::Status& status, Duration took);

  std::mutex mutex_;
  std::optional<RedisMetricsSettings> next_;  // under mutex_

  RedisMetricsSettings settings_;
  MetricsSession session_;
  std::vector<Part> asked_;  // one for each outstanding reply
  PartState parts_[kParts];
  std::map<std::string, uint64_t> dropped_;
  std::string config_run_id_;   // of INFO when the parameters were last compared
  int64_t seen_[2] = {-1, -1};  // maxclients and maxmemory of INFO then
  int64_t databases_ = 0;
  bool loading_ = false;
  uint64_t scrapes_ = 0;
  MonoTime asked_at_;
  MonoTime config_asked_at_, histograms_asked_at_;  // the distant past: due
  MonoTime up_at_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_METRICS_H_
