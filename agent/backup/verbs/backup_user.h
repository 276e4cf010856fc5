// Refuses a backup verb of the wrong user before it writes anything: what root or another user leaves beside the
// data or on a file:// storage, the agent can neither read nor delete. Verbs that only read are for anybody.
//
// Errors: FailedPrecondition, which names the right user.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_USER_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_USER_H_

#include "absl/status/status.h"
#include "agent/backup/verbs/archive_access.h"

namespace mainstay::ctl {

// Only the owner of this member's data directory passes; anybody, if there is none.
absl::Status CheckUserOfData(const Archive& archive);
// A drill writes its result to the storage.
absl::Status CheckUserOfDrill(const Archive& archive);
// Any user can start a server on the result of `restore --to`, except root. Root passes only where nothing
// belongs to a database's user yet.
absl::Status CheckUserOfRestore(const BackupFlags& flags, const Archive& archive);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_USER_H_
