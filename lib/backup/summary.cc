#include "lib/backup/summary.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

absl::Status ReadFormer(store::ObjectStore* store, const std::string& cluster, MonoTime deadline,
                        ArchiveSummary* out) {
  const absl::StatusOr<ArchiveInfo> info = ReadArchiveInfo(store, cluster, out->info.former, deadline);
  if (absl::IsNotFound(info.status())) return absl::OkStatus();
  if (!info.ok()) return info.status();
  out->former_kept = true;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<BackupInfo> backups,
                            ReadBackups(store, info->Folder(), deadline));
  if (backups.empty()) return absl::OkStatus();
  const BackupInfo& newest = backups.back();
  MAINSTAY_ASSIGN_OR_RETURN(const WalChain wal,
                            ReadWal(store, *info, newest.start, newest.timeline, deadline));
  out->former_complete_ms = wal.complete_ms;
  return absl::OkStatus();
}

}  // namespace

absl::Status RefreshSummary(store::ObjectStore* store, const std::string& cluster, const std::string& archive,
                            bool again, MonoTime deadline, ArchiveSummary* known,
                            const std::vector<std::string>& keys) {
  const std::string folder = absl::StrCat(cluster, "/", archive, "/base/");
  if (known->info.id == archive && !again && known->keys == keys) {
    // "0" is the character after "/": whatever follows belongs to a newer backup, perhaps one that is being
    // made.
    const std::string after = known->newest.id.empty() ? "" : absl::StrCat(folder, known->newest.id, "0");
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> newer,
                              store->List({folder, after, 1}, deadline));
    if (newer.empty()) return absl::OkStatus();
  }
  ArchiveSummary next;
  MAINSTAY_ASSIGN_OR_RETURN(next.info, ReadArchiveInfo(store, cluster, archive, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<BackupInfo> backups,
                            ReadBackups(store, next.info.Folder(), deadline));
  next.keys = keys;
  MAINSTAY_ASSIGN_OR_RETURN(next.need, KeepRestorable(store, next.info, keys, deadline, &backups));
  if (!backups.empty()) {
    next.oldest = backups.front();
    next.newest = std::move(backups.back());
  }
  if (!next.info.former.empty()) MAINSTAY_RETURN_IF_ERROR(ReadFormer(store, cluster, deadline, &next));
  *known = std::move(next);
  return absl::OkStatus();
}

absl::StatusOr<std::string> FindOtherCluster(store::ObjectStore* store, const std::string& cluster,
                                             const std::string& archive, MonoTime deadline) {
  const std::string folder = cluster + "/";
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> newer,
                            store->List({folder, absl::StrCat(folder, archive, "0"), 1}, deadline));
  if (newer.empty()) return "";
  const std::string id =
      newer[0].name.substr(folder.size(), newer[0].name.find('/', folder.size()) - folder.size());
  if (!IsId(id)) return "";
  const absl::StatusOr<ArchiveInfo> info = ReadArchiveInfo(store, cluster, id, deadline);
  if (absl::IsNotFound(info.status()) || IsDamage(info.status())) return "";
  if (!info.ok()) return info.status();
  return absl::StrCat(folder, id, " (system identifier ", info->system_id, ", begun ",
                      FormatUtcSeconds(info->created_ms), ")");
}

}  // namespace mainstay::backup
