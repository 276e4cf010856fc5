#include "lib/metrics/metrics.h"

#include <charconv>
#include <cmath>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace mainstay::metrics {
namespace {

// OpenMetrics expects a UNIT line if the name ends in a unit.
void AppendUnit(std::string* out, absl::string_view family) {
  for (const absl::string_view unit : {"seconds", "bytes"}) {
    if (family.size() > unit.size() && absl::EndsWith(family, unit) &&
        family[family.size() - unit.size() - 1] == '_') {
      absl::StrAppend(out, "# UNIT ", family, " ", unit, "\n");
    }
  }
}

}  // namespace

const char* ToString(Type type) {
  switch (type) {
    case Type::kCounter:
      return "counter";
    case Type::kGauge:
      return "gauge";
    case Type::kHistogram:
      return "histogram";
    case Type::kSummary:
      return "summary";
    case Type::kUntyped:
      return "untyped";
  }
  return "untyped";
}

void AppendEscaped(std::string* out, absl::string_view text, bool quote) {
  const auto has = [text](char c) { return text.find(c) != absl::string_view::npos; };  // by memchr
  if (!has('\\') && !has('\n') && !has('"')) {                                          // nearly always
    out->append(text.data(), text.size());
    return;
  }
  for (char c : text) {
    if (c == '\\') {
      *out += "\\\\";
    } else if (c == '\n') {
      *out += "\\n";
    } else if (c == '"' && quote) {
      *out += "\\\"";
    } else {
      out->push_back(c);
    }
  }
}

void AppendNumber(std::string* out, double v) {
  if (std::isnan(v)) {
    *out += "NaN";
  } else if (std::isinf(v)) {
    *out += v > 0 ? "+Inf" : "-Inf";
  } else {
    char buffer[40];
    const auto whole = static_cast<int64_t>(std::abs(v) < 1e15 ? v : 0);
    // Most are counts. Those with zeros at the end may be shorter as 1e+06.
    const bool plain =
        static_cast<double>(whole) == v && !std::signbit(v) && (whole < 100'000 || whole % 10 != 0);
    const auto end =
        plain ? std::to_chars(buffer, buffer + sizeof buffer, whole)
              : std::to_chars(buffer, buffer + sizeof buffer, v);  // shortest that reads back the same
    out->append(buffer, end.ptr);
  }
}

Format Negotiate(absl::string_view accept) {
  return absl::StrContains(accept, "application/openmetrics-text") ? Format::kOpenMetrics : Format::kText;
}

const char* ContentType(Format format) {
  return format == Format::kOpenMetrics ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                                        : "text/plain; version=0.0.4; charset=utf-8";
}

void Writer::Family(absl::string_view name, Type type, absl::string_view help) {
  Begin(name, type, help, false);
}

void Writer::FamilyOfText(absl::string_view name, Type type, absl::string_view help) {
  Begin(name, type, help, true);
}

void Writer::Begin(absl::string_view name, Type type, absl::string_view help, bool escaped) {
  name_.assign(name.data(), name.size());
  absl::string_view family = name;
  absl::string_view word = ToString(type);
  const bool open = format_ == Format::kOpenMetrics;
  if (open && type == Type::kUntyped) word = "unknown";
  if (open && type == Type::kCounter && !absl::ConsumeSuffix(&family, "_total")) word = "unknown";
  absl::StrAppend(&out_, "# HELP ", family, " ");
  if (!escaped) {
    AppendEscaped(&out_, help, open);
  } else if (!open) {
    out_.append(help.data(), help.size());
  } else {
    for (const char c : help) {  // only the quotes are left
      if (c == '"') out_.push_back('\\');
      out_.push_back(c);
    }
  }
  absl::StrAppend(&out_, "\n# TYPE ", family, " ", word, "\n");
  if (open) AppendUnit(&out_, family);
}

void Writer::AppendLabels(Labels labels) {
  char before = '{';
  for (const auto& [key, text] : labels) {
    out_.push_back(before);
    absl::StrAppend(&out_, key, "=\"");
    AppendEscaped(&out_, text, true);
    out_.push_back('"');
    before = ',';
  }
}

void Writer::Buckets(Labels labels, absl::Span<const double> bounds, absl::Span<const uint64_t> counts) {
  const size_t begin = out_.size();
  absl::StrAppend(&out_, name_, "_bucket");
  AppendLabels(labels);
  absl::StrAppend(&out_, labels.empty() ? "{" : ",", "le=\"");
  const std::string head = out_.substr(begin);  // common prefix of all bucket lines
  out_.resize(begin);
  for (size_t i = 0; i < bounds.size(); ++i) {
    out_ += head;
    AppendNumber(&out_, bounds[i]);
    out_ += "\"} ";
    AppendNumber(&out_, static_cast<double>(counts[i]));
    out_.push_back('\n');
  }
}

void Writer::SampleWithSuffix(absl::string_view suffix, Labels labels, double value) {
  absl::StrAppend(&out_, name_, suffix);
  AppendLabels(labels);
  if (!labels.empty()) out_.push_back('}');
  out_.push_back(' ');
  AppendNumber(&out_, value);
  out_.push_back('\n');
}

std::string Writer::Finish() {
  if (format_ == Format::kOpenMetrics) out_ += "# EOF\n";
  return std::exchange(out_, std::string());
}

}  // namespace mainstay::metrics
