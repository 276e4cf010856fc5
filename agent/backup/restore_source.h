// Bootstraps a new cluster from a backup (point-in-time recovery) instead of initdb,
// when restore.cluster is set.
//
// Runs on the engine's worker. Errors say what cannot be restored and what can (lib/backup/postgres/catalog.h).
#ifndef MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_
#define MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_

#include "agent/config/config.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::agent {

// Sets Options::restore and Options::restored, or leaves them empty.
void BootstrapFromArchive(const Config& config, engine::postgres::Options* options);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_
