// Copies of the leader's logical slots on a standby of PostgreSQL 13 to 16, so that consumers go on after a
// failover where they were. (17 and later make such copies themselves.)
//
// These servers make no logical slot while they recover. So a copy begins as the leader's own file of the slot,
// which a server reads at its start, and is moved on with the leader's from then on.
//
// It may be used only where no row of the catalog that it needs can have been removed. The leader removes none
// that its own slot needs, nor any that this standby asks for through its physical slot (hot_standby_feedback).
// Between the two is a gap: what the leader removed before it heard of the copy. A copy is safe once it has
// come as far as the leader's slot was at that moment.
//
// Values and files; no process, no SQL.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_LOGICAL_SLOTS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_LOGICAL_SLOTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// What is known of a copy (<data>/mainstay.slots).
struct LogicalCopy {
  uint32_t needs =
      0;  // the leader's catalog_xmin when it began to keep rows for the copy; 0: it does not yet
  bool safe = false;
  friend bool operator==(const LogicalCopy&, const LogicalCopy&) = default;
};
using LogicalCopies = std::map<std::string, LogicalCopy>;  // by name

struct LogicalSlot {
  std::string name;
  uint64_t restart = 0;    // the first log that it needs
  uint64_t confirmed = 0;  // by its consumer
  uint32_t catalog_xmin = 0;
  bool lost = false;
  std::string file;  // pg_replslot/NAME/state; the leader's only
};
struct LogicalView {
  std::vector<LogicalSlot> of_leader, here;
  uint32_t kept_for_us = 0;  // catalog_xmin of this standby's physical slot at the leader; 0: none
  uint64_t oldest_log = 0;   // that this standby has
  uint64_t replayed = 0;
};
struct LogicalSteps {
  std::vector<std::string> drop;
  std::vector<std::pair<std::string, std::string>> place;  // name, file: loaded by the next start
  std::vector<std::pair<std::string, uint64_t>> advance;
  LogicalCopies copies;  // as they are known from now on
};
LogicalSteps PlanLogicalSlots(const LogicalView& view, const LogicalCopies& copies);

// Those that a subscription makes for the first copy of a table, and drops afterwards.
bool IsOfTableCopy(absl::string_view name);

// Where the log begins whose file has this name, without its timeline: "0000001200000A34". 0: no such name.
uint64_t BeginOfLogFile(absl::string_view name, uint64_t segment_bytes);

// The server finds a whole slot or none, whenever it starts. InvalidArgument: no file of a logical slot of
// that name, nor of the archive's.
absl::Status PlaceSlotFile(const std::string& data_dir, const std::string& name, absl::string_view file);
// One that no server has loaded.
absl::Status RemoveSlotFile(const std::string& data_dir, const std::string& name);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_LOGICAL_SLOTS_H_
