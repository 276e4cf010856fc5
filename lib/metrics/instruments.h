// Prometheus counters and histograms by label. prometheus-cpp keeps the values, but our Writer prints them,
// because its Registry omits families without samples and its serializer lacks OpenMetrics.
//
//   CounterBy requests({"verb", "outcome"});
//   requests.Add({"update", "ok"});
//   requests.Write(writer, "mainstay_api_requests_total", "Requests to the store of the lock.");
#ifndef MAINSTAY_LIB_METRICS_INSTRUMENTS_H_
#define MAINSTAY_LIB_METRICS_INSTRUMENTS_H_

#include <prometheus/counter.h>
#include <prometheus/histogram.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/metrics/metrics.h"

namespace mainstay::metrics {

// Counts by label values; at most kMaxSeries distinct ones (more are counted under the values "other").
class CounterBy {
 public:
  static constexpr size_t kMaxSeries = 128;
  explicit CounterBy(std::vector<std::string> names) : names_(std::move(names)) {}
  void Add(const std::vector<std::string>& values, double n = 1);
  double Get(const std::vector<std::string>& values) const;
  void Write(Writer& w, absl::string_view name, absl::string_view help) const;

 private:
  std::vector<std::string> names_;
  std::map<std::vector<std::string>, prometheus::Counter> counts_;
};

class Histogram {
 public:
  // Upper bounds of the buckets: ascending, in seconds, without +Inf.
  explicit Histogram(const std::vector<double>& bounds) : histogram_(bounds) {}
  void Observe(Duration d) { histogram_.Observe(std::chrono::duration<double>(d).count()); }
  void Write(Writer& w, absl::string_view name, absl::string_view help) const;
  void WriteSamples(Writer& w, Labels labels) const;  // family begun by the caller

 private:
  prometheus::Histogram histogram_;
};

// One histogram for each value of a label; at most kMaxValues (more are observed under "other").
class HistogramBy {
 public:
  static constexpr size_t kMaxValues = 32;
  HistogramBy(std::string label, std::vector<double> bounds)
      : label_(std::move(label)), bounds_(std::move(bounds)) {}
  void Observe(const std::string& value, Duration d);
  void Write(Writer& w, absl::string_view name, absl::string_view help) const;

 private:
  std::string label_;
  std::vector<double> bounds_;
  std::map<std::string, Histogram> by_;
};

}  // namespace mainstay::metrics

#endif  // MAINSTAY_LIB_METRICS_INSTRUMENTS_H_
