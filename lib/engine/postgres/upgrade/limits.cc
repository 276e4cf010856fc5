#include "lib/engine/postgres/upgrade/limits.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/sql/risks.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::engine::postgres {
namespace {

constexpr int64_t kDefaultOrigins = 10;

// The locks that the server guarantees without background workers, as pg_upgrade runs it. It has some more while spare
// shared memory lasts. Counting the catalogs among the tables allows for the locks of pg_dump's own queries.
constexpr char kTablesAndLocks[] = R"sql(
SELECT count(*), current_setting('max_locks_per_transaction')::int8 * (current_setting('max_connections')::int8
  + current_setting('max_wal_senders')::int8 + current_setting('max_prepared_transactions')::int8)
FROM pg_class WHERE relkind IN ('r', 'p') AND relpersistence <> 't')sql";
constexpr char kOriginsInUse[] =
    "SELECT current_setting('max_replication_slots') WHERE EXISTS (SELECT FROM pg_replication_origin)";

}  // namespace

absl::Status SurveyLocks(Connection* session, const std::string& database, MonoTime deadline,
                         UpgradeSurvey* survey) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, session->Query(kTablesAndLocks, {}, deadline));
  const int64_t tables = rows.number(0, 0), locks = rows.number(0, 1);
  if (survey->jobs > 1 && tables + survey->most_tables > locks) {
    survey->jobs = 1;
    survey->notes.emplace_back(
        "The databases are upgraded one at a time, because max_locks_per_transaction is too low for the "
        "tables of two.");
  }
  survey->most_tables = std::max(survey->most_tables, tables);
  if (tables > locks) {
    survey->notes.push_back(absl::StrCat("The database ", Readable(database), " has ", tables,
                                         " tables, and only ", locks,
                                         " locks are certain, so the upgrade may fail even if the rehearsal "
                                         "passes. Raise max_locks_per_transaction."));
  }
  return absl::OkStatus();
}

absl::Status SurveyOrigins(Connection* session, int new_major, MonoTime deadline, UpgradeSurvey* survey) {
  if (HasOriginLimit(session->server_version() / 10000) || !HasOriginLimit(new_major))
    return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, session->Query(kOriginsInUse, {}, deadline));
  if (rows.size() == 0 || rows.number(0, 0) <= kDefaultOrigins) return absl::OkStatus();
  survey->origins = rows.number(0, 0);
  survey->notes.push_back(
      absl::StrCat("postgresql.conf gets max_active_replication_origins = ", survey->origins,
                   ", which allows as many subscriptions as max_replication_slots does now."));
  return absl::OkStatus();
}

absl::Status KeepOriginLimit(int64_t origins, const std::string& dir) {
  if (origins <= kDefaultOrigins) return absl::OkStatus();
  const std::string path = dir + "/postgresql.conf";
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, ReadFile(path, kMaxConfBytes));
  // A new file, because this one is a hard link to the old version's.
  return AtomicWriteFile(
      path,
      absl::StrCat("max_active_replication_origins = ", origins, "  # kept by the major upgrade\n", conf),
      {.mode = 0600});
}

absl::StatusOr<int64_t> PrimarysOriginLimit(Connection* primary, int former_major, MonoTime deadline) {
  if (HasOriginLimit(former_major) || !HasOriginLimit(primary->server_version() / 10000)) return 0;
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            primary->Query("SHOW max_active_replication_origins", {},
                                           std::min(deadline, BootClock().Now() + std::chrono::seconds(30))));
  return rows.number(0, 0);
}

}  // namespace mainstay::engine::postgres
