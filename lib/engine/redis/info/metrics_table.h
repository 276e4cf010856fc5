// The table of Redis' Prometheus metrics: which field of INFO becomes which family, and the families that are
// built from several fields. docs/REDIS_METRICS.md is generated from it.
//
// Names, labels and types are those of redis_exporter (1.45, Debian's, and what 1.88 added to them), so that
// its dashboards and alerts work unedited. What differs on purpose: RedisDeviations().
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_TABLE_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_TABLE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "lib/metrics/metrics.h"

namespace mainstay::engine::redis {

// A field of INFO that is a number, or "ok" (1) and "err", "fail" (0).
struct InfoMetric {
  absl::string_view key;
  absl::string_view name;
  metrics::Type type;
  bool added = false;  // redis_exporter leaves it out
};
const InfoMetric* FindInfoMetric(absl::string_view key);  // null: there is none
absl::Span<const InfoMetric> InfoMetrics();               // the whole table
inline constexpr size_t kMaxInfoMetrics = 256;
// The metric's index in the table.
size_t IndexOf(const InfoMetric& metric);

// Families that have labels, or that do not come from a single field of INFO.
enum class FamilyId : uint8_t {
  kInstanceInfo,
  kSlaveInfo,
  kStartTime,
  kForkSeconds,
  kIoThreadSeconds,
  kSlaveOffset,
  kSlaveLag,
  kMasterLinkUp,
  kMasterLastIo,
  kMasterSync,
  kSlaveReplOffset,
  kDbKeys,
  kDbExpiring,
  kDbTtl,
  kCommands,
  kCommandSeconds,
  kCommandRejected,
  kCommandFailed,
  kPercentiles,
  kHistogram,
  kErrors,
  kSpikeLast,
  kSpikeSeconds,
  kSlowlogLength,
  kSlowlogLastId,
  kSlowlogSeconds,
  kConfigIoThreads,
  kConfigMaxclients,
  kConfigMaxmemory,
  kConfigBacklog,
  kConfigLimitBytes,
  kConfigLimitSeconds,
  kScrapes,
  kScrapeSeconds,
  kConnectSeconds,
  kScrapeError,
  // Not redis_exporter's:
  kReadOffset,
  kLinkDownSeconds,
  kSyncTotal,
  kSyncRead,
  kSyncLeft,
  kFailoverState,
  kSecondReplid,
  kSaveAge,
  kAnswer,
  kDropped,
  kCount,
};
struct FamilyText {
  const char* name;
  metrics::Type type;
  const char* labels;  // for docs/REDIS_METRICS.md
  const char* help;
  bool added = false;
};
const FamilyText& TextOf(FamilyId id);

// Where our metrics differ from redis_exporter's on purpose. test/integration/test_redis_metrics.py reads the
// same list out of docs/REDIS_METRICS.md: what is not on it must be equal.
struct Deviation {
  const char* family;  // a name, or a prefix ending in "*"
  const char* what;    // "absent", "labels", "type", "value"
  const char* why;
};
const std::vector<Deviation>& RedisDeviations();

// The lists of docs/REDIS_METRICS.md, in Markdown.
std::string RedisMetricsPage();

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_TABLE_H_
