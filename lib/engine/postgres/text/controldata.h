// What pg_controldata prints, and what pg_control's first bytes say.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_CONTROLDATA_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_CONTROLDATA_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// Parameters of which a standby may not have less than the log that it replays was written with.
using StandbyMinimums = std::map<std::string, int64_t>;

struct ControlData {
  std::string system_id;
  std::string state;        // "shut down", "in production", "shut down in recovery", ...
  uint64_t checkpoint = 0;  // where the latest checkpoint's record begins
  uint64_t redo = 0;
  uint32_t timeline = 0;      // of the latest checkpoint
  uint64_t min_recovery = 0;  // replay must reach this before the data are consistent
  uint32_t min_recovery_timeline = 0;
  uint64_t wal_segment = 16 << 20;
  bool checksums = false;
  bool wal_log_hints = false;
  bool wal_minimal = false;  // wal_level: no standby starts with such a log
  StandbyMinimums minimums;

  bool clean_primary() const { return state == "shut down"; }
  // Was a standby (or restoring) when it last ran: opening
  // it without recovery would fork its timeline unseen.
  bool in_recovery() const { return state == "shut down in recovery" || state == "in archive recovery"; }
  // Led when it ended without a shutdown, and has not replayed all of its log since.
  bool crashed() const {
    return state == "in production" || state == "in crash recovery" || state == "shutting down";
  }
  // Where the log of a cleanly stopped primary ends.
  uint64_t CleanEnd() const;
};

// Understands the output of pg_controldata 13 to 18 in the
// C locale. InvalidArgument names the missing or odd line.
absl::StatusOr<ControlData> ParseControlData(absl::string_view text);

// The system identifier from the first eight bytes of global/pg_control (the same place in 13 to 18).
absl::StatusOr<std::string> SystemIdOfPgControl(absl::string_view bytes);

// "pg_controldata (PostgreSQL) 15.20 (Debian ...)" -> 15.
absl::StatusOr<int> MajorOfVersionText(absl::string_view text);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_CONTROLDATA_H_
