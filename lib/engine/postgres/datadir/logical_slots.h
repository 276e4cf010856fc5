// Failover of logical replication slots on PostgreSQL 13 to 16: a standby keeps copies of the primary's
// slots, so that consumers resume where they were. (17 and later make such copies themselves.)
//
// PostgreSQL 13 to 15 cannot create a logical slot during recovery. So a copy (on 16 too) begins as the
// primary's slot file, which the standby loads at its next start, and then advances with the primary's slot.
//
// A copy is usable only if no catalog row that it needs can have been removed. The primary keeps the rows
// that its own slot needs, and those that this standby requests through its physical slot
// (hot_standby_feedback). That leaves a gap: rows removed before the primary learned of the copy. A copy is
// safe once it has advanced to where the primary's slot was at that moment.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_LOGICAL_SLOTS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_LOGICAL_SLOTS_H_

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
  uint32_t needs = 0;  // the primary's catalog_xmin when it began to keep rows for the copy; 0: not yet
  bool safe = false;
  friend bool operator==(const LogicalCopy&, const LogicalCopy&) = default;
};
using LogicalCopies = std::map<std::string, LogicalCopy>;  // by name

struct LogicalSlot {
  std::string name;
  uint64_t restart = 0;    // restart_lsn
  uint64_t confirmed = 0;  // confirmed_flush_lsn
  uint32_t catalog_xmin = 0;
  bool lost = false;
  std::string file;  // pg_replslot/NAME/state; only for the primary's slots
};
struct LogicalView {
  std::vector<LogicalSlot> of_leader, here;
  uint32_t kept_for_us = 0;  // catalog_xmin of this standby's physical slot on the primary; 0: none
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

// True for the short-lived slots that a subscription creates for the initial copy of a table.
bool IsTableSyncSlot(absl::string_view name);

// The start position of the WAL segment with this name, given without timeline: "0000001200000A34". 0:
// invalid.
uint64_t WalSegmentStart(absl::string_view name, uint64_t segment_bytes);

// Installs a slot file atomically: a starting server finds the whole slot or none. InvalidArgument: `file` is
// not a logical or archive slot of that name.
absl::Status PlaceSlotFile(const std::string& data_dir, const std::string& name, absl::string_view file);
// Only for a slot that no server has loaded.
absl::Status RemoveSlotFile(const std::string& data_dir, const std::string& name);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_LOGICAL_SLOTS_H_
