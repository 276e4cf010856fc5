// Copies a base backup from the archive that the section source names: for a new cluster, and for a standby leader
// whose WAL cannot follow that archive.
#ifndef MAINSTAY_AGENT_BACKUP_SOURCE_COPY_H_
#define MAINSTAY_AGENT_BACKUP_SOURCE_COPY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/engine/postgres/conf/source_archive.h"
#include "lib/engine/postgres/conf/source_options.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {

// It decrypts, and keeps to the deadlines that it is given.
absl::StatusOr<std::unique_ptr<store::ObjectStore>> OpenSourceStorage(
    const engine::postgres::SourceStorage& source);
// The errors of a restore name the section restore; this names source instead.
absl::Status InTermsOfSource(const absl::Status& status);

// The newest base backup, if that gets past what stops `present`. `cluster`: as in source.cluster.
absl::StatusOr<backup::RestorePlan> PlanSourceCopy(store::ObjectStore* store, const std::string& cluster,
                                                   const engine::postgres::WalFit& present,
                                                   MonoTime deadline);
// As SourceArchive::Copy.
absl::Status CopySourceArchive(const engine::postgres::SourceStorage& source, const std::string& data_dir,
                               const engine::postgres::SourceArchive::CopyRequest& request);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_SOURCE_COPY_H_
