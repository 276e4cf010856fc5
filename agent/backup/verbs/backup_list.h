// `mainstay backup list`: base backups, dumps, drills and the time ranges that can be restored.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_LIST_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_LIST_H_

#include <string>

#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/postgres/listing.h"

namespace mainstay::ctl {

int RunBackupList(const BackupFlags& flags, const CommonFlags& common, const Program& program);

absl::StatusOr<backup::Listing> ReadListing(const Archive& archive, const Program& program);
// Prints the listing. `where` names the storage.
int PrintListing(const backup::Listing& listing, const std::string& cluster, const std::string& where,
                 const CommonFlags& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_BACKUP_LIST_H_
