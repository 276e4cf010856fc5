// Names of standbys (application_name) and replication slots, values of synchronous_standby_names, and
// quoting for SQL, configuration files and connection strings.
//
// A standby's name is "ms_<member>_<data nonce>_<epoch>", so the primary never waits for a stale clone or a
// connection from an older epoch. A member's slot is "ms_<member>", with "-" replaced by "_".
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_NAMES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_NAMES_H_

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
    "mainstay_archive_";  // keeps WAL that is not archived (lib/backup)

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

// 'value' for postgresql.conf. InvalidArgument for line breaks and NUL, which no quoting can carry.
absl::StatusOr<std::string> QuoteConf(absl::string_view value);
// 'value' for a connection string.
std::string QuoteConninfo(absl::string_view value);
// "value" for SQL identifiers in text that cannot take parameters (role names in CREATE ROLE), and for
// pg_hba.conf.
std::string QuoteIdentifier(absl::string_view value);
// 'value' for SQL literals where no parameter is possible (CREATE ROLE ... PASSWORD). Refuses backslashes and
// non-ASCII.
absl::StatusOr<std::string> QuoteLiteral(absl::string_view value);

// `sql` with its parameters ($1 to $9) as literals: where the protocol has none.
absl::StatusOr<std::string> WithLiterals(absl::string_view sql, const std::vector<std::string>& parameters);

struct HostPort {
  std::string host;
  uint16_t port = 0;
  friend bool operator==(const HostPort&, const HostPort&) = default;
};
// "db-0.svc:5432", "127.0.0.1:5432", "[::1]:5432".
absl::StatusOr<HostPort> ParseHostPort(absl::string_view text);

// The value of `key` in a connection string as PostgreSQL shows it (pg_stat_wal_receiver.conninfo); "" when
// absent.
std::string ConninfoValue(absl::string_view conninfo, absl::string_view key);
// "host:port" of a connection string of ours.
std::string AddressIn(absl::string_view conninfo);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_NAMES_H_
