// `mainstay backup dump` and `backup fetch`: logical dumps (docs/BACKUP.md#logical-dumps).
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/backup_flags.h"
#include "lib/backup/dumps.h"
#include "lib/backup/postgres/server/postgres_primary.h"

namespace mainstay::ctl {

struct DumpSource {
  backup::ServerLogin server;
  std::string shim_socket, data_dir;
};
// Makes a dump and prints the outcome. Then deletes all but the newest `keep` dumps, unless that is 0.
absl::Status DumpAndExpire(const Archive& archive, const DumpSource& source,
                           const std::vector<std::string>& recipients, uint32_t keep,
                           const CommonFlags& common, const Program& program);

// Those from before a major upgrade count too.
absl::Status ExpireOwnDumps(const Archive& archive, const std::string& system_id, uint32_t keep);

int RunDump(const BackupFlags& flags, const CommonFlags& common, const Program& program);
int RunFetch(const BackupFlags& flags, const CommonFlags& common, const Program& program);

// The table of dumps in `backup list`.
std::string DumpsTable(const std::vector<backup::DumpInfo>& dumps, const CommonFlags& common,
                       const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_DUMP_VERBS_H_
