// Writes the /metrics page in Prometheus' text format or OpenMetrics, line by line, without copying the
// values.
//
//   Writer w;
//   w.Family("mainstay_role", Type::kGauge, "Role of this member; 1 for the current one.");
//   w.Sample({{"role", "primary"}}, 1);
//
// What is counted between scrapes is in instruments.h.
#ifndef MAINSTAY_LIB_METRICS_METRICS_H_
#define MAINSTAY_LIB_METRICS_METRICS_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace mainstay::metrics {

enum class Type : uint8_t { kCounter, kGauge, kHistogram, kSummary, kUntyped };
using Label = std::pair<absl::string_view, absl::string_view>;
using Labels = absl::Span<const Label>;  // a view: {{"role", "primary"}} copies nothing

enum class Format : uint8_t { kText, kOpenMetrics };
// By the Accept header of a scrape.
Format Negotiate(absl::string_view accept);
const char* ContentType(Format format);

// HELP escapes backslash and newline, label values the quote as well; OpenMetrics escapes the quote in both.
void AppendEscaped(std::string* out, absl::string_view text, bool quote);
// The shortest text that reads back the same; NaN, +Inf, -Inf.
void AppendNumber(std::string* out, double v);
const char* ToString(Type type);  // "counter"

// In OpenMetrics a counter's samples must end in "_total". One that has another name (PostgreSQL's exporters
// have many) is of type unknown there, so that a series has the same name in both formats.
class Writer {
 public:
  explicit Writer(Format format = Format::kText) : format_(format) {}
  // Begins a family; its samples follow. A family may be begun once.
  void Family(absl::string_view name, Type type, absl::string_view help);
  // Like Family, for a help text that is already escaped for the text format.
  void FamilyOfText(absl::string_view name, Type type, absl::string_view help);
  void Sample(Labels labels, double value) { SampleWithSuffix("", labels, value); }
  void Sample(double value) { SampleWithSuffix("", {}, value); }
  // "_bucket", "_sum", "_count" of a histogram.
  void SampleWithSuffix(absl::string_view suffix, Labels labels, double value);
  // One bucket of a histogram for each of `bounds`, the last of them +Inf, with the values up to it.
  void Buckets(Labels labels, absl::Span<const double> bounds, absl::Span<const uint64_t> counts);
  // Lines of samples that are text already (collector.h); of the family that was begun last.
  void Raw(absl::string_view lines) { out_.append(lines.data(), lines.size()); }
  // Reserves room for `bytes` more, to avoid repeated reallocation.
  void Reserve(size_t bytes) { out_.reserve(out_.size() + bytes); }
  // The whole answer; the writer is empty afterwards.
  std::string Finish();
  Format format() const { return format_; }

 private:
  void Begin(absl::string_view name, Type type, absl::string_view help, bool escaped);
  void AppendLabels(Labels labels);

  Format format_;
  std::string name_;
  std::string out_;
};

}  // namespace mainstay::metrics

#endif  // MAINSTAY_LIB_METRICS_METRICS_H_
