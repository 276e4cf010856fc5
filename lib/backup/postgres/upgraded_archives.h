// The archives on both sides of a major upgrade. It gives the data another system identifier, and so does its
// undoing; ArchiveInfo::former_system_id tells that from another cluster that writes to the same place.
//
// Errors: those of the storage. An archive whose archive.json is missing or damaged is left out.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_UPGRADED_ARCHIVES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_UPGRADED_ARCHIVES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/postgres/layout.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// ArchiveInfo::reason of the first archive after each.
inline constexpr char kBeganByUpgrade[] = "PostgreSQL was upgraded to another major version";
inline constexpr char kBeganByUndo[] = "a major upgrade was undone";
// Whether an administrator caused the gap before an archive with this reason. Its first base backup ends it.
bool IsIntendedGap(absl::string_view reason);

// Oldest first.
absl::StatusOr<std::vector<ArchiveInfo>> ReadArchiveInfos(store::ObjectStore* store,
                                                          const std::string& cluster, MonoTime deadline);

// Whether `later` is the first archive after an upgrade of the data of `earlier`, or after the undoing of one.
bool ContinuesAcrossUpgrade(const ArchiveInfo& earlier, const ArchiveInfo& later);

// Sets `former` and `reason` of a new archive if it is such a first one. `info->former` comes as the last
// archive of its own system identifier, or "".
void LinkAcrossUpgrade(const std::vector<ArchiveInfo>& all, ArchiveInfo* info);

// Whether an archive of upgraded data has followed the archive `id` of `system_id`. After the undoing, `id`
// must not go on: the times between would seem to be its own.
bool WasLeftByUpgrade(const std::vector<ArchiveInfo>& all, const std::string& id,
                      const std::string& system_id);

// All system identifiers of the cluster that has or had `system_id`; that of its newest archive comes last.
std::vector<std::string> SystemIdsOf(const std::vector<ArchiveInfo>& all, const std::string& system_id);
absl::StatusOr<std::vector<std::string>> ReadSystemIds(store::ObjectStore* store, const std::string& cluster,
                                                       const std::string& system_id, MonoTime deadline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_UPGRADED_ARCHIVES_H_
