// `mainstay backup dump` and `backup fetch`: logical dumps (docs/BACKUP.md#logical-dumps).
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_

#include <string>
#include <vector>

#include "agent/ctl/backup_flags.h"
#include "lib/backup/dumps.h"

namespace mainstay::ctl {

int RunDump(const BackupFlags& flags, const CommonFlags& common, const Program& program);
int RunFetch(const BackupFlags& flags, const CommonFlags& common, const Program& program);

// The table of dumps in `backup list`.
std::string DumpsTable(const std::vector<backup::DumpInfo>& dumps, const CommonFlags& common,
                       const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_
