// `mainstay backup`, `backup list` and `restore --in-place` through a coordinator: the agents do the work, so
// this machine needs neither the storage nor its keys.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_COORDINATOR_BACKUPS_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_COORDINATOR_BACKUPS_H_

#include <string>

#include "absl/status/statusor.h"
#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

// Returns true if the verb should go through a coordinator: flags or environment name one, or the saved
// context does and no member's configuration is available. Applies the context to `common`.
absl::StatusOr<bool> ByCoordinator(const std::string& verb, const BackupFlags& flags, CommonFlags* common,
                                   const Program& program);
int RunCoordinatorBackupVerb(const std::string& verb, const BackupFlags& flags, const CommonFlags& given,
                             const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_COORDINATOR_BACKUPS_H_
