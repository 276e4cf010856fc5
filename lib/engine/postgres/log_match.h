// Whether the log of these data and the leader's are the same one up to a position: by their bytes, because
// two servers that were promoted without knowing of each other give their timelines the same number.
//
// Compared are hashes of the pieces before the position, backwards until one of them holds a record that only
// one server can have written (wal_records.h). Errors: of the session with the leader, or of reading a file.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_LOG_MATCH_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_LOG_MATCH_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/text/history.h"

namespace mainstay::engine::postgres {

// The newest timeline that has a file in the directory `wal` with the byte at `place`: the last 16 digits of
// its name. 0: there is none.
uint32_t NewestTimeline(const std::string& wal, absl::string_view place);

enum class LogMatch : uint8_t {
  kSame,
  kOther,  // the same position, another history
  kGone,   // the leader (or this member) no longer has the log of that position
};

class LogMatcher {
 public:
  // `wal`: the directory with the files of the log here; `segment`: bytes of each.
  LogMatcher(Connection* leader, const Lineage& line, std::string wal, uint64_t segment)
      : leader_(leader), line_(line), wal_(std::move(wal)), segment_(segment) {}

  // `timeline`: of these data at `position`, which is on the leader's line, too, by the numbers.
  absl::StatusOr<LogMatch> Match(uint32_t timeline, uint64_t position, MonoTime deadline);
  // Is there a complete record here between `from`, where both logs are the same, and `end`? A server that
  // crashed may have sent the beginning of a record: nobody can have been told that it is written.
  bool RecordBetween(uint32_t timeline, uint64_t from, uint64_t end) const;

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
