#include "lib/engine/postgres/sql/pool_protocol.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace mainstay::engine::postgres {
namespace {

// Without an asterisk, text can neither end the comment nor nest another.
std::string ReportText(absl::string_view text) {
  std::string out(text.substr(0, 400));
  std::replace_if(
      out.begin(), out.end(), [](char c) { return c < ' ' || c > '~' || c == '*'; }, '?');
  return out;
}

std::string ReportWord(absl::string_view text) {
  return ReportText(text.substr(0, std::min<size_t>(text.find(' '), 63)));
}

uint32_t ReportNumber(absl::string_view text) {
  uint32_t number = 0;
  return absl::SimpleAtoi(text, &number) ? number : 0;
}

}  // namespace

std::string FormatPoolReport(const PoolReport& r) {
  return absl::StrCat("/* pool confirms=", ReportWord(r.confirms), " state=", ReportWord(r.state),
                      " name=", ReportWord(r.name), " clients=", r.clients, " waiting=", r.waiting,
                      " wait=", r.wait_seconds, " pids=", absl::StrJoin(r.pids, ","),
                      r.tls_required ? " tls=required" : "",
                      r.peak_connections > 0 ? absl::StrCat(" peak=", r.peak_connections) : "",
                      r.kind == PoolKind::kSession ? " kind=session" : "",
                      r.kind == PoolKind::kReplicas ? " kind=replicas" : "",
                      r.falls_back ? " target=primary" : "", " problem=", ReportText(r.problem), " */");
}

std::optional<PoolReport> ParsePoolReport(absl::string_view query) {
  if (!absl::ConsumePrefix(&query, "/* pool ")) return std::nullopt;
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(query.substr(0, query.find(" */")), absl::MaxSplits(" problem=", 1));
  PoolReport r;
  r.problem = ReportText(parts.second);
  for (const absl::string_view field : absl::StrSplit(parts.first, ' ')) {
    const std::pair<absl::string_view, absl::string_view> pair =
        absl::StrSplit(field, absl::MaxSplits('=', 1));
    const auto& [key, value] = pair;
    if (key == "name") r.name = ReportWord(value);
    if (key == "state") r.state = ReportWord(value);
    if (key == "confirms") r.confirms = ReportWord(value);
    if (key == "clients") r.clients = ReportNumber(value);
    if (key == "waiting") r.waiting = ReportNumber(value);
    if (key == "wait") r.wait_seconds = ReportNumber(value);
    if (key == "peak") r.peak_connections = ReportNumber(value);
    if (key == "tls") r.tls_required = value == "required";
    if (key == "kind" && value == "session") r.kind = PoolKind::kSession;
    if (key == "kind" && value == "replicas") r.kind = PoolKind::kReplicas;
    if (key == "target") r.falls_back = value == "primary";
    if (key != "pids") continue;
    for (const absl::string_view pid : absl::StrSplit(value, ',', absl::SkipEmpty()))
      if (r.pids.size() < PoolReport::kMaxPids) r.pids.push_back(ReportNumber(pid));
  }
  if (r.name.empty() || r.state.empty()) return std::nullopt;
  return r;
}

}  // namespace mainstay::engine::postgres
