// Converts Redis' replies (INFO, LATENCY, SLOWLOG, CONFIG GET) to Prometheus metric families. It does no I/O,
// so that tests and fuzzers can call it.
//
//   Families out;
//   AddInfo(text, options, &out);
//   AddSlowlog(length_reply, newest_reply, &out);
//   snapshot.families.push_back(out.Take());
//
// Non-numeric fields and error replies (a missing permission, an unknown command) are skipped; the rest is
// still shown. Families with a sample per command, error or replica are bounded, and dropped series are
// counted.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_FAMILIES_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_FAMILIES_H_

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/engine/redis/info/metrics_table.h"
#include "lib/engine/redis/info/reply.h"
#include "lib/metrics/collector.h"

namespace mainstay::engine::redis {

class Families {
 public:
  metrics::Family& At(FamilyId id);
  void Add(FamilyId id, const metrics::LabelText& labels, absl::string_view value) {
    At(id).Add(labels, value);
  }
  void AddNumber(FamilyId id, double value) { At(id).AddNumber({}, value); }
  // Families with one sample; the caller adds none twice.
  void AddPlain(const InfoMetric& metric, absl::string_view value);
  void AddPlain(absl::string_view name, metrics::Type type, absl::string_view help, absl::string_view value);
  // Number of dropped series, by family.
  std::map<std::string, uint64_t>& dropped() { return dropped_; }
  // Returns the families that have samples.
  metrics::FamiliesPtr Take();

 private:
  metrics::FamilyBlock plain_;
  std::array<metrics::Family, static_cast<size_t>(FamilyId::kCount)> by_id_;
  std::map<std::string, uint64_t> dropped_;
};

struct InfoOptions {
  size_t commands = 200;      // limit; keeps the commands with the most calls
  size_t errors = 100;        // limit; keeps the first ones
  size_t replicas = 100;      // limit; keeps the first ones
  int64_t databases = 16;     // parameter `databases`: empty ones have zeros, at most 64 of them
  int64_t now_unix_usec = 0;  // for a server that does not report its time (6.2)
  bool usec = true;           // InfoSummary::usec is wanted
};

// The values of INFO that the collector itself needs.
struct InfoSummary {
  std::string run_id;
  int64_t maxclients = -1, maxmemory = -1;
  bool loading = false;
  std::map<std::string, int64_t, std::less<>> usec;  // of each command that is shown
};

InfoSummary AddInfo(absl::string_view text, const InfoOptions& options, Families* out);

// LATENCY LATEST
void AddSpikes(const Reply& reply, Families* out);
// LATENCY HISTOGRAM (7.0): only commands that `summary` has.
void AddHistograms(const Reply& reply, const InfoSummary& summary, Families* out);
// SLOWLOG LEN and SLOWLOG GET 1
void AddSlowlog(const Reply& length, const Reply& newest, Families* out);
// CONFIG GET of any parameters in kConfigNames. Returns the value of `databases`; 0 if it is not in the
// reply.
int64_t AddConfig(const Reply& reply, Families* out);
inline constexpr const char* kConfigNames[] = {
    "databases", "io-threads", "maxclients", "maxmemory", "repl-backlog-size", "client-output-buffer-limit"};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_METRICS_FAMILIES_H_
