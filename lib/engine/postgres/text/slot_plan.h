// Replication slots of a standby: which are left from the time when its data were a primary's, and which are
// copies of the leader's.
//
// A logical slot belongs to the log of the server that made it. On a server that has followed another one
// since, it would be read with a catalog that has gone on without it (PostgreSQL 13 to 15 crash). Physical
// slots only keep log, so a standby has the same ones as the leader, a little behind: whoever needs them
// finds its log on the next primary, too.
//
// Values, parsers and one file; no process, no SQL.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SLOT_PLAN_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SLOT_PLAN_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/postgres/text/logical_slots.h"

namespace mainstay::engine::postgres {

struct SlotFile {
  std::string name;
  bool logical = false;
  uint64_t restart = 0;  // the first log that it keeps, as last written to disk; 0: none
};
// The beginning of pg_replslot/NAME/state, the same in 13 to 18.
absl::StatusOr<SlotFile> ParseSlotFile(absl::string_view bytes);
// Those of a server that does not run. What is no slot is left out: the server judges it when it starts.
std::vector<SlotFile> SlotsOnDisk(const std::string& data_dir);

// What Mainstay knows of a standby's slots (<data>/mainstay.slots): all others are its users' own. Good for
// one copy of the data only, hence the nonce.
struct SlotNotes {
  std::set<std::string> stale;   // logical, of the time as a primary: dropped before another one is followed
  std::set<std::string> copies;  // physical, of the leader: moved on with it, dropped with it
  LogicalCopies logical;         // of the leader, before PostgreSQL 17
  friend bool operator==(const SlotNotes&, const SlotNotes&) = default;
};
SlotNotes LoadSlotNotes(const std::string& data_dir, const std::string& nonce);  // empty when there are none
absl::Status SaveSlotNotes(const std::string& data_dir, const std::string& nonce, const SlotNotes& notes);

struct SlotAt {
  std::string name;
  uint64_t restart = 0;  // the first log that is kept; 0: none
  bool active = false;
  bool lost = false;  // its log has been removed
};
struct SlotSteps {
  std::vector<std::string> drop, create;
  std::vector<std::pair<std::string, uint64_t>> advance;
};
// `wanted`: the slots that this standby should have, with the log that they keep at the leader. `here`: its
// physical ones. `replayed`: how far it has come; no slot gets ahead of that.
SlotSteps PlanSlots(const std::vector<SlotAt>& wanted, const std::vector<SlotAt>& here,
                    const std::set<std::string>& copies, uint64_t replayed);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SLOT_PLAN_H_
