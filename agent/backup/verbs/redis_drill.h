// The restore drill of Redis and Valkey. The server loads the data as a replica, so that nothing expires, and
// must then have as many keys as the primary noted at that place of the stream.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_REDIS_DRILL_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_REDIS_DRILL_H_

#include <map>
#include <string>

#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/progress.h"
#include "lib/backup/postgres/server/drill.h"

namespace mainstay::ctl {

// `parameters`: of the server, for its modules. Stores the result, whether good or bad.
backup::DrillResult RunRedisDrill(const Archive& archive, const backup::Drill::Options& options,
                                  const std::map<std::string, std::string>& parameters, Progress* progress);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_REDIS_DRILL_H_
