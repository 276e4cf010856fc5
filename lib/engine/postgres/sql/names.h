// Names of standbys (application_name) and replication slots, and values of synchronous_standby_names.
//
// A standby's name is "ms_<member>_<data nonce>_<epoch>", so the primary never waits for a stale clone or a
// connection from an older epoch. A member's slot is "ms_<member>", with "-" replaced by "_".
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_NAMES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_NAMES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/election/event.h"
#include "lib/election/record.h"

namespace mainstay::engine::postgres {

inline constexpr size_t kMaxNameBytes = 63;  // NAMEDATALEN - 1: PostgreSQL cuts longer ones silently
inline constexpr size_t kNonceDigits = 8;

struct StandbyId {
  election::Name member;
  std::string nonce;
  election::Epoch epoch = 0;
  friend bool operator==(const StandbyId&, const StandbyId&) = default;
};
// InvalidArgument: a part is malformed, or the whole is longer than PostgreSQL keeps.
absl::StatusOr<std::string> StandbyName(const StandbyId& id);
std::optional<StandbyId> ParseStandbyName(absl::string_view name);

bool IsMemberName(absl::string_view name);  // [a-z0-9-]{1,40}
std::string SlotName(const election::Name& member);
inline constexpr char kSlotPrefix[] = "ms_";
inline constexpr char kArchiveSlotPrefix[] =
    "mainstay_archive_";  // keeps WAL that is not archived (lib/backup/postgres)

// synchronous_standby_names for k of `names`: `ANY 1 ("ms_b_..","ms_c_..")`; "" when k is 0. A member that
// never reported its nonce gets a name that no standby has, so it cannot acknowledge anything.
absl::StatusOr<std::string> SyncNamesValue(const election::SyncNames& sync,
                                           const std::vector<election::Member>& peers, election::Epoch epoch);
// The barrier: the same standbys under a rule that cannot be satisfied, so nothing is acknowledged while it
// is in force. A walsender that has read it shows priority i + 2 for the i-th name, from 0 (sync_set.h).
std::string BarrierValue(const std::vector<std::string>& standby_names);
inline constexpr char kBarrierName[] = "mainstay_barrier";
// The full names in the order of sync.names.
absl::StatusOr<std::vector<std::string>> StandbyNames(const election::SyncNames& sync,
                                                      const std::vector<election::Member>& peers,
                                                      election::Epoch epoch);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_NAMES_H_
