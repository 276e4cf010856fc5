// `mainstay backup` with retention (--expire), `backup verify`, and the entry to all backup and restore verbs
// (docs/BACKUP.md). Without a coordinator they access the storage directly, so listing,
// verifying and restoring into a directory also work outside the cluster.
// See also backup_list.h, restore_verb.h, dump_verbs.h (logical dumps) and drill_verb.h.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_

#include <chrono>
#include <string>

#include "absl/status/statusor.h"
#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"

namespace mainstay::backup {
class MakeBackup;
struct BackupInfo;
}  // namespace mainstay::backup

namespace mainstay::ctl {

struct Archive;

inline constexpr Duration kLeastKeep = std::chrono::hours(1);

// Program::run_backup.
int RunBackupVerb(const std::string& verb, const BackupFlags& flags, CommonFlags common,
                  const Program& program);

// Runs `make`, and prints its progress and outcome.
absl::StatusOr<backup::BackupInfo> RunBaseBackup(backup::MakeBackup* make, const CommonFlags& common,
                                                 const Program& program);
// Applies the retention `keep`. `id`: the archive that this cluster writes to; "": not known.
absl::Status ExpireBackups(const Archive& archive, const std::string& data_dir, const std::string& id,
                           Duration keep, bool before_newest);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_
