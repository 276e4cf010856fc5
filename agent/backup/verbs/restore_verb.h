// `mainstay restore`: point-in-time recovery of PostgreSQL. Chooses the base backup and WAL, then restores
// into a new directory (restore_to.h) or into the running cluster (restore_in_place.h).
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_VERB_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_VERB_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/backup_flags.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/postgres/restore_plan.h"

namespace mainstay::ctl {

int RunRestore(const BackupFlags& flags, const CommonFlags& common, const Program& program);

// If `own` is a data directory, only the archives of its cluster are considered.
absl::StatusOr<backup::RestorePlan> PlanFromArchive(const Archive& archive, int64_t target_ms,
                                                    const std::string& backup, const std::string& own = "");

// Prints what the restore into the directory `to` will do; "": in place. A dry run also checks that the
// backup's objects are there.
absl::Status DescribeRestore(const Archive& archive, const backup::RestorePlan& plan, const std::string& to,
                             bool dry_run, const Program& program);

// Parses --time into milliseconds since 1970.
absl::StatusOr<int64_t> ReadPastTime(const std::string& text);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_RESTORE_VERB_H_
