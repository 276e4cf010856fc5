// Checks whether the local WAL and the primary's are identical up to a position. It compares the bytes,
// because two servers that were promoted independently give their timelines the same number.
//
// It compares hashes of the pieces before the position, backwards, until one piece holds a record that only
// one server can have written (wal_records.h). Errors come from the session with the primary or from reading
// a file.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_LOG_MATCH_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_LOG_MATCH_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::engine::postgres {

// The newest timeline that has the segment `place` (the last 16 digits of a WAL file's name) in the directory
// `wal`; 0 if there is none.
uint32_t NewestTimeline(const std::string& wal, absl::string_view place);

enum class LogMatch : uint8_t {
  kSame,
  kOther,  // the same position, another history
  kGone,   // the primary (or this member) no longer has the WAL of that position
};

class LogMatcher {
 public:
  // `wal`: the local pg_wal directory. `segment`: bytes per WAL segment.
  LogMatcher(Connection* leader, const Lineage& line, std::string wal, uint64_t segment)
      : leader_(leader), line_(line), wal_(std::move(wal)), segment_(segment) {}

  // `timeline`: the local timeline at `position`. By their numbers, both must be in the primary's history
  // too.
  absl::StatusOr<LogMatch> Match(uint32_t timeline, uint64_t position, MonoTime deadline);
  // Is there a complete local record between `from`, up to which both logs match, and `end`? A server that
  // crashed may have sent only the beginning of a record, which cannot have been acknowledged.
  bool RecordBetween(uint32_t timeline, uint64_t from, uint64_t end) const;
  // May a client miss something if the local WAL from `from` to `end` is discarded? True also if that cannot
  // be read, or is too long to read.
  bool ClientWritesBetween(uint32_t timeline, uint64_t from, uint64_t end) const;
  // Is the last local record before `end` a shutdown checkpoint? Such a record has `length` bytes.
  bool EndsWithShutdown(uint32_t timeline, uint64_t end, uint32_t length) const;

 private:
  std::string PathOf(uint32_t timeline, uint64_t position) const;  // "" when there is none
  absl::StatusOr<std::string> Read(uint32_t timeline, uint64_t from, uint64_t to) const;
  absl::StatusOr<std::string> LeaderHash(uint64_t from, uint64_t to, MonoTime deadline);  // "" : gone

  Connection* const leader_;
  const Lineage& line_;
  const std::string wal_;
  const uint64_t segment_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_LOG_MATCH_H_
