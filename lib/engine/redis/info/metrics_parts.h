// Internal helpers of metrics_families.h: checks of names and numbers, and the per-command rows.
//
// The text of INFO must outlive CommandRows.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_PARTS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_PARTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/engine/redis/info/info.h"
#include "lib/engine/redis/info/metrics_families.h"

namespace mainstay::engine::redis {

// Whether `text` may be part of a metric name.
bool IsMetricName(absl::string_view text);
// Whether `text` is a number such as -12.5e-07. Checks only the syntax, because a page has a thousand
// samples.
bool IsNumber(absl::string_view text);

// Sections Commandstats and Latencystats: a row for each command that was called.
class CommandRows {
 public:
  explicit CommandRows(const InfoOptions& options) : limit_(options.commands) {}
  void Stat(const InfoLine& line);
  void Percentiles(const InfoLine& line);
  // Writes the commands with the most calls. `usec`, unless null, receives the microseconds spent in each.
  void Write(std::map<std::string, int64_t, std::less<>>* usec, Families* out);

 private:
  struct Row {
    absl::string_view name, percentiles;
    int64_t calls = 0, usec = 0, rejected = -1, failed = -1;
  };
  void WriteOne(const Row& row, Families* out) const;

  const size_t limit_;
  std::vector<Row> rows_;
  std::unordered_map<std::string_view, size_t> at_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_PARTS_H_
