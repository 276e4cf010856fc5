#include "lib/engine/redis/info/history.h"

#include <algorithm>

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

std::optional<int64_t> SharedOffset(const ReplicationFacts& a, const ReplicationFacts& b) {
  for (const std::string& replid : {a.replid, a.replid2}) {
    const std::optional<int64_t> here = ReachIn(a, replid), there = ReachIn(b, replid);
    if (here.has_value() && there.has_value()) return std::min(*here, *there);
  }
  return std::nullopt;
}

bool CanResume(const ReplicationFacts& source, const std::string& replid, int64_t offset) {
  return source.backlog_active && offset >= 0 && ReachIn(source, replid).value_or(-1) >= offset &&
         offset >= source.backlog_first - 1;
}

}  // namespace mainstay::engine::redis
