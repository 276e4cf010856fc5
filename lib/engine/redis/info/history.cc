#include "lib/engine/redis/info/history.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace mainstay::engine::redis {
namespace {

// How far the server has the stream of this id.
std::optional<int64_t> ReachIn(const ReplicationFacts& r, const std::string& replid) {
  if (replid.empty()) return std::nullopt;
  if (r.replid == replid) return r.offset;
  if (r.replid2 == replid && r.second_offset > 0) return r.second_offset - 1;
  return std::nullopt;
}

}  // namespace

Forks ForksOf(const ReplicationFacts& server, const std::string& before, Forks forks) {
  if (server.replid == before) return forks;
  if (server.replid2.empty() || server.second_offset <= 0) return {};
  if (server.replid2 != before) forks.clear();
  if (forks.size() >= kMaxForks) forks.erase(forks.begin());
  forks.push_back({server.replid2, server.second_offset - 1});
  return forks;
}

std::string FormatForks(const Forks& forks) {
  std::string out;
  for (const Fork& fork : forks) absl::StrAppend(&out, out.empty() ? "" : "/", fork.replid, ":", fork.end);
  return out;
}

Forks ParseForks(absl::string_view text) {
  Forks out;
  for (const absl::string_view part : absl::StrSplit(text, '/', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> fields = absl::StrSplit(part, absl::MaxSplits(':', 1));
    Fork fork{fields.first, 0};
    if (out.size() == kMaxForks || fork.replid.empty() || !absl::SimpleAtoi(fields.second, &fork.end) ||
        fork.end < 0)
      return {};
    out.push_back(std::move(fork));
  }
  return out;
}

std::optional<int64_t> SharedOffset(const ReplicationFacts& a, const ReplicationFacts& b, const Forks& of_b) {
  for (const std::string& replid : {a.replid, a.replid2}) {
    const std::optional<int64_t> here = ReachIn(a, replid);
    std::optional<int64_t> there = ReachIn(b, replid);
    for (const Fork& fork : of_b)
      if (!there.has_value() && fork.replid == replid) there = fork.end;
    if (here.has_value() && there.has_value()) return std::min(*here, *there);
  }
  return std::nullopt;
}

bool CanResume(const ReplicationFacts& source, const std::string& replid, int64_t offset) {
  return source.backlog_active && offset >= 0 && ReachIn(source, replid).value_or(-1) >= offset &&
         offset >= source.backlog_first - 1;
}

}  // namespace mainstay::engine::redis
