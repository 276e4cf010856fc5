// Which backup, and which WAL, for which second.
//
//   MAINSTAY_ASSIGN_OR_RETURN(RestorePlan plan, PlanRestore(store, catalog, target_ms, deadline));
//
// Several clusters may have written below one name: two namespaces with the same release name, or an empty cluster
// that was bootstrapped where restore.cluster was forgotten. Their archives are told apart by the system identifier,
// and copies of one cluster by their times: an archive goes on after another one that had ended when it began.
//
// Errors: of the storage; NotFound, OutOfRange and DataLoss say what is missing and what can be had instead;
// FailedPrecondition names the clusters when several have that time.
#ifndef MAINSTAY_LIB_BACKUP_RESTORE_PLAN_H_
#define MAINSTAY_LIB_BACKUP_RESTORE_PLAN_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/catalog.h"

namespace mainstay::backup {

// "pg", or "pg/20261224t001500z_7f3a": only that archive, and what it goes on after.
struct ArchiveName {
  std::string cluster, archive;
};
absl::StatusOr<ArchiveName> ParseArchiveName(absl::string_view text);

// The archive `id` and those before it, of the same cluster. One that was written to after `before_ms` may still
// be somebody else's.
Catalog HistoryOf(const Catalog& catalog, const std::string& id, int64_t before_ms = INT64_MAX);
// Only the archives of the cluster that goes on writing, where just one does: all others are dead.
Catalog Living(const Catalog& catalog, int64_t now_ms);
// The last archive of each cluster that has written there, by their positions.
std::vector<size_t> LastArchives(const Catalog& catalog);
// What tells an archive from those of other clusters, for people.
std::string DescribeArchive(const ArchiveEntry& archive);

// Leaves the backup `id` as if there were no other. NotFound: there is none.
absl::Status KeepOnly(const std::string& id, Catalog* catalog);

// ReadCatalog of what `name` means. NotFound: there is no such archive.
absl::StatusOr<Catalog> ReadCatalogOf(store::ObjectStore* store, const ArchiveName& name, MonoTime deadline);

struct RestorePlan {
  ArchiveInfo archive;
  BackupInfo backup;
  WalChain wal;
  int64_t target_ms = 0;  // 0: the end of the archive
  uint64_t stored_bytes() const { return backup.chain_stored_bytes() + wal.stored_bytes; }  // to copy
};
// The newest backup before `target_ms`, in the archive that has that time. 0: the newest state there is.
absl::StatusOr<RestorePlan> PlanRestore(store::ObjectStore* store, const Catalog& catalog, int64_t target_ms,
                                        MonoTime deadline);

// DataLoss if the newest state cannot be restored, or WAL that was written since `since_ms` is missing.
absl::Status CheckNoRecentLoss(store::ObjectStore* store, const Catalog& catalog, int64_t since_ms,
                               MonoTime deadline);

// What replaying it takes on a disk at most, and at least: where the wanted time is only the WAL itself tells.
uint64_t WalBytes(const RestorePlan& plan);
uint64_t LeastWalBytes(const RestorePlan& plan);

// ---- reading what a plan needs ----

inline constexpr Duration kObjectPatience = std::chrono::minutes(10);  // with one object

// Calls `each` for all WAL of a plan. Of an archive that is written to, the last pieces may have been replaced by a
// longer one meanwhile (NotFound): then for those that are there now, from the beginning of their segment on.
absl::Status ForEachWal(const RestorePlan& plan, store::ObjectStore* store,
                        const std::function<absl::Status(const WalObject&)>& each);

// Of an object that must be there.
absl::Status Needed(const absl::Status& status);
// Names the object, where `status` does not.
absl::Status Named(const absl::Status& status, const std::string& object);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_RESTORE_PLAN_H_
