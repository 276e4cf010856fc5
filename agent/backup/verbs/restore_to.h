// `mainstay restore --to DIR`: restores a backup into a new data directory. It holds a lock on the file
// DIR.restoring, by which a later run recognizes an interrupted restore, and goes on with it or starts over.
// Any other content of DIR is refused.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_TO_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_TO_H_

#include <string>

#include "absl/status/status.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/postgres/restore_plan.h"

namespace mainstay::ctl {

absl::Status RestoreTo(const std::string& dir, const backup::RestorePlan& plan, store::ObjectStore* store,
                       const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_TO_H_
