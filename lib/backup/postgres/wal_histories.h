// Archives the timeline history files. A recovering server looks for them by consecutive numbers, so none may
// be missing, not even that of an abandoned timeline.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_HISTORIES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_HISTORIES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "lib/backup/postgres/layout.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// Stores the missing history files of the primary's `timeline` and all earlier ones. Returns its lineage.
// AlreadyExists: the archive has another timeline with the same number.
absl::StatusOr<engine::postgres::Lineage> StoreHistories(store::ObjectStore* store, const ArchiveInfo& info,
                                                         const std::string& wal_dir, uint32_t timeline,
                                                         MonoTime deadline);

// ArchiveInfo::reason of an archive whose timeline an administrator's restore to an earlier time began.
inline constexpr char kBeganByRestore[] = "the data were restored to an earlier time";
inline constexpr char kBeganByPromotion[] = "the cluster followed its source until it was promoted";
// Whether that is so of this timeline.
bool BeganByRestore(const std::string& wal_dir, uint32_t timeline);

absl::StatusOr<engine::postgres::Lineage> ReadLineage(const std::string& wal_dir, uint32_t timeline);

// Of the timeline with which an archive began; nullopt if it holds no history. DataLoss: that is damaged.
absl::StatusOr<std::optional<engine::postgres::Lineage>> FirstLineage(store::ObjectStore* store,
                                                                      const ArchiveInfo& info,
                                                                      MonoTime deadline);

// Whether the archive's newest timeline is the one that `lineage` was promoted from.
absl::StatusOr<bool> EndsOnParentTimeline(store::ObjectStore* store, const ArchiveInfo& info,
                                          const engine::postgres::Lineage& lineage, MonoTime deadline);

// Reconstructs the history file of an earlier timeline, which a member cloned later does not have.
std::string HistoryBefore(const engine::postgres::Lineage& lineage, uint32_t timeline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_HISTORIES_H_
