// Timelines: a leader's history file, and whether data that end at (timeline, position) are on its line by
// the numbers. Two servers that were promoted without knowing of each other give the same number: LogMatcher
// (log_match.h) looks at the log itself.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_HISTORY_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_HISTORY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// "Timeline `timeline` was left at `end`."
struct TimelineEnd {
  uint32_t timeline = 0;
  uint64_t end = 0;
  std::string reason;  // the server's words, at most kMaxReason bytes
  friend bool operator==(const TimelineEnd&, const TimelineEnd&) = default;
};
// A line of descent: `current` and the timelines before it, oldest first.
struct Lineage {
  uint32_t current = 0;
  std::vector<TimelineEnd> ancestors;
};

inline constexpr size_t kMaxReason = 120;
inline constexpr size_t kMaxHistoryBytes = 256 * 1024;

// The content of a file such as 00000003.history. `current` is the timeline that the file is of (1 has no
// file: text "").
absl::StatusOr<Lineage> ParseHistory(uint32_t current, absl::string_view text);

// Whether the leader left `timeline` because an administrator had its data restored to an earlier time: what
// came after that was given up, not lost.
bool LeftByRestore(const Lineage& leader, uint32_t timeline);

struct Ancestry {
  bool ancestor = false;  // the data are a prefix of the leader's: they can simply follow
  std::string why;        // when not: where they part, for people
  uint64_t beyond = 0;    // bytes of these data that the leader does not have; 0 also when that is not known
  bool rewindable = false;  // when not: pg_rewind finds the place where they part
  bool log_gone = false;    // when not: the leader no longer has the log that these data need next
};
// Do data on `timeline` that end at `end` lie on the leader's line, whose own log ends at `leader_end`?
// A log that ends exactly where its timeline was left is a prefix. One that is longer than the leader's own,
// on the same timeline, is not: the leader lacks something that these data have.
Ancestry Compare(const Lineage& leader, uint64_t leader_end, uint32_t timeline, uint64_t end);

// How far `timeline` is on the leader's line; 0 when it is not.
uint64_t SharedUntil(const Lineage& leader, uint64_t leader_end, uint32_t timeline);

// Where two lines part in the eyes of pg_rewind, which knows timelines by their number and their beginning.
// UINT64_MAX: nowhere, they are on the same timeline. 0: not even the first one is shared.
uint64_t PartingPoint(const Lineage& a, const Lineage& b);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_HISTORY_H_
