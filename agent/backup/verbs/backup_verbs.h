// `mainstay backup` with retention (--expire), `backup verify`, and the entry to all backup and restore verbs
// for PostgreSQL (docs/BACKUP.md). Without a coordinator they access the storage directly, so listing,
// verifying and restoring into a directory also work outside the cluster.
// See also backup_list.h, restore_verb.h, dump_verbs.h (logical dumps) and drill_verb.h.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_

#include <string>

#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

// Program::run_backup.
int RunBackupVerb(const std::string& verb, const BackupFlags& flags, CommonFlags common,
                  const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_VERBS_H_
