// `mainstay backup drill`: tests a backup by restoring it elsewhere and checking the data (docs/BACKUP.md).
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_DRILL_VERB_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_DRILL_VERB_H_

#include <string>

#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/postgres/drill_log.h"

namespace mainstay::ctl {

// The results of the last drills, for `backup list`; "" if there was none.
std::string DrillLine(const backup::DrillLog& log);
int RunDrill(const BackupFlags& flags, const CommonFlags& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_DRILL_VERB_H_
