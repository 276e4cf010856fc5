// Sets up the Prometheus collector of PostgreSQL's or Redis' metrics, including custom queries,
// from the configuration.
//
//   DatabaseMetrics metrics(config);
//   ApiServers::Start(..., metrics.scraper());  // null for the fake engine
//   metrics.Configure(config);                  // after a reload; rereads the custom queries
//   metrics.Stop(seconds(1));
#ifndef MAINSTAY_AGENT_SIDECAR_METRICS_H_
#define MAINSTAY_AGENT_SIDECAR_METRICS_H_

#include <memory>
#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/runtime/base/part.h"
#include "lib/metrics/scraper.h"

namespace mainstay::engine::postgres {
class PostgresMetrics;
}
namespace mainstay::engine::redis {
class RedisMetrics;
}

namespace mainstay::agent {

class DatabaseMetrics final : public Part {
 public:
  explicit DatabaseMetrics(const Config& config);
  ~DatabaseMetrics() override;

  // Invalid custom queries are left out; each error is logged, and shown on /metrics and in the status.
  void Configure(const Config& config) override;
  std::vector<std::string> WithWarnings(std::vector<std::string> others) const;  // appends those errors
  void AddWarnings(
      std::vector<std::string>* warnings) const override;  // valid queries that the server keeps refusing
  metrics::Scraper* scraper() const { return scraper_.get(); }
  bool Stop(Duration patience) override { return scraper_ == nullptr || scraper_->Stop(patience); }

 private:
  std::shared_ptr<engine::postgres::PostgresMetrics> postgres_;  // one of them, or none
  std::shared_ptr<engine::redis::RedisMetrics> redis_;
  std::unique_ptr<metrics::Scraper> scraper_;
  std::vector<std::string> warnings_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_METRICS_H_
