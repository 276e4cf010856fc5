// Limits of the servers that the rehearsal's copy of the schema does not meet as the upgrade does.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_LIMITS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_LIMITS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/upgrade/survey.h"

namespace mainstay::engine::postgres {

// pg_dump locks all tables of a database, and the rehearsal dumps one database at a time. Call this with a session
// of each: it lets the upgrade do the same if two might not fit into the lock table.
absl::Status SurveyLocks(Connection* session, const std::string& database, MonoTime deadline,
                         UpgradeSurvey* survey);

// Each subscription needs a replication origin. Before 18 max_replication_slots limits those; from 18 on a parameter
// with a lower default does, which the old version does not let anybody set. So the upgrade keeps the old limit.
absl::Status SurveyOrigins(Connection* session, int new_major, MonoTime deadline, UpgradeSurvey* survey);
// Puts it on top of postgresql.conf in `dir`, where every other setting overrides it. Does nothing unless it is
// above the default.
absl::Status KeepOriginLimit(int64_t origins, const std::string& dir);
// What a standby keeps, since it could not replay with fewer origins than its upgraded primary uses; 0: nothing.
absl::StatusOr<int64_t> PrimarysOriginLimit(Connection* primary, int former_major, MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_LIMITS_H_
