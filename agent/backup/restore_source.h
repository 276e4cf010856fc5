// Bootstraps a new cluster from a backup (point-in-time recovery) instead of initdb,
// when restore.cluster is set.
//
// Runs on the engine's worker. Errors say what cannot be restored and what can (lib/backup/postgres/catalog.h).
#ifndef MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_
#define MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_

#include <functional>
#include <string>

#include "agent/config/config.h"
#include "lib/backup/postgres/restore.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::agent {

// Sets Options::restore and Options::restored, or leaves them empty.
void BootstrapFromArchive(const Config& config, engine::postgres::Options* options);

// The steps that the copy of a source's archive shares with it.
absl::Status CheckMajorOfBackup(const backup::BackupInfo& backup, int major);
// Fetches the data, or the rest of them, and drops the settings that belong to the cluster that was backed up.
absl::Status UnpackBackup(const backup::RestorePlan& plan, backup::Restore* restore,
                          store::ObjectStore* store, const std::string& wal_folder,
                          const std::function<bool(std::string)>& say);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_RESTORE_SOURCE_H_
