// Parses the output of pg_controldata, and the system identifier in pg_control.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CONTROLDATA_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CONTROLDATA_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// Parameters that must be at least as high on a standby as on the server that wrote the WAL.
using StandbyMinimums = std::map<std::string, int64_t>;

struct ControlData {
  std::string system_id;
  std::string state;               // "shut down", "in production", "shut down in recovery", ...
  uint64_t checkpoint = 0;         // where the latest checkpoint's record begins
  uint32_t checkpoint_length = 0;  // of that record
  uint64_t redo = 0;
  uint32_t timeline = 0;      // of the latest checkpoint
  uint64_t min_recovery = 0;  // replay must reach this before the data are consistent
  uint32_t min_recovery_timeline = 0;
  uint64_t wal_segment = 16 << 20;
  bool checksums = false;
  bool wal_minimal = false;  // wal_level: no standby starts with such a log
  StandbyMinimums minimums;

  bool clean_primary() const { return state == "shut down"; }
  // It last ran as a standby or in a restore. Opening it without recovery would diverge without a new
  // timeline.
  bool in_recovery() const { return state == "shut down in recovery" || state == "in archive recovery"; }
  // It was a primary that ended without a clean shutdown, and has not finished crash recovery since.
  bool crashed() const {
    return state == "in production" || state == "in crash recovery" || state == "shutting down";
  }
  // Where the log of a cleanly stopped primary ends.
  uint64_t CleanEnd() const;
};

// Understands the output of pg_controldata 13 to 19 in the C locale. InvalidArgument names the missing or odd
// line.
absl::StatusOr<ControlData> ParseControlData(absl::string_view text);

// The system identifier from the first eight bytes of global/pg_control (the same place in 13 to 19).
absl::StatusOr<std::string> SystemIdOfPgControl(absl::string_view bytes);

// "pg_controldata (PostgreSQL) 15.20 (Debian ...)" -> 15.
absl::StatusOr<int> MajorOfVersionText(absl::string_view text);
// FailedPrecondition unless Mainstay knows the formats of this major. `whose`: "the data in /pg/data".
absl::Status CheckKnownMajor(int major, absl::string_view whose);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_CONTROLDATA_H_
