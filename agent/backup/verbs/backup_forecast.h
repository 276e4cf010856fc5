// The estimates of size and duration that `backup`, `backup verify` and `restore` print before they start.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_FORECAST_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_FORECAST_H_

#include <cstdint>
#include <string>

#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/postgres/drill_log.h"
#include "lib/backup/postgres/listing.h"
#include "lib/backup/postgres/restore_plan.h"

namespace mainstay::ctl {

inline constexpr Duration kForecastPatience = std::chrono::seconds(5);  // then start without a forecast

// `bytes`: the size of all databases, 0 if unknown. `max_rate`: bytes per second, 0 for no limit.
void ForecastBackup(const Archive& archive, uint64_t bytes, uint64_t max_rate, const Program& program);
// For a backup through a coordinator, where only the list of earlier backups is known.
void ForecastBackup(const backup::Listing& listing, const Program& program);
void ForecastVerify(const backup::RestorePlan& plan, const Program& program);
// `drill`: the last successful restore drill; its id is empty if there was none.
void ForecastRestore(const backup::RestorePlan& plan, const backup::DrillResult& drill, const std::string& to,
                     const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_FORECAST_H_
