// The requests of a look. summary_judge.cc draws the conclusions.
#include "lib/backup/postgres/summary.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/backup/patient_store.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

constexpr int kHistoriesALook = 3;

bool IsLost(const absl::Status& status) { return absl::IsNotFound(status) || IsDamage(status); }

std::string LostArchive(const std::string& id, const absl::Status& why) {
  return absl::StrCat("nothing of the archive ", id, " can be restored: ", why.message());
}

// Until when an archive that has ended holds all writes; 0: not known.
absl::StatusOr<int64_t> CompleteUntil(store::ObjectStore* store, const ArchiveInfo& info) {
  StoredBackups backups(store, info);
  MAINSTAY_RETURN_IF_ERROR(backups.ListNewest());
  if (backups.all().empty()) return 0;
  MAINSTAY_ASSIGN_OR_RETURN(const BackupInfo newest, backups.Read(backups.all().rbegin()->first));
  MAINSTAY_ASSIGN_OR_RETURN(const WalChain wal,
                            ReadWal(store, info, newest.start, newest.timeline, kNoDeadlineOfItsOwn, 0));
  return wal.proven_ms;
}

}  // namespace

absl::Status ArchiveSurvey::Begin(const ArchiveStatus& archive, const ArchiveInfo& info) {
  if (info_.id != info.id && !last_newest_.empty()) {
    const absl::Status before = ReadArchiveInfo(store_, cluster_, info_.id, kNoDeadlineOfItsOwn).status();
    if (!before.ok() && !IsLost(before)) return before;
    lost_before_ = before.ok() ? "" : LostArchive(info_.id, before);
  }
  info_ = info;
  lineage_ = archive.lineage;
  backups_.emplace(store_, info_);
  wal_.emplace(store_, info_, lineage_.get());
  former_kept_ = seen_all_ = false;
  former_complete_ms_.reset();
  sifted_.reset();
  last_newest_.clear();
  noticed_after_.clear();
  summary_ = {};
  return absl::OkStatus();
}

absl::Status ArchiveSurvey::ReadFormer() {
  if (info_.former.empty()) return absl::OkStatus();
  const absl::StatusOr<ArchiveInfo> former =
      ReadArchiveInfo(store_, cluster_, info_.former, kNoDeadlineOfItsOwn);
  if (!former.ok() && !IsLost(former.status())) return former.status();
  former_kept_ = former.ok();
  if (!former_kept_ || former_complete_ms_) return absl::OkStatus();
  const absl::StatusOr<int64_t> complete_ms = CompleteUntil(store_, *former);
  if (!complete_ms.ok() && !IsLost(complete_ms.status())) return complete_ms.status();
  former_complete_ms_ = complete_ms.value_or(0);
  return absl::OkStatus();
}

// Takes a request for each timeline, so only when backups have come or gone.
absl::Status ArchiveSurvey::FindUnusable() {
  size_t hash = 0;
  for (const Backup& backup : backups_->all())
    if (IsListed(backup)) hash += std::hash<std::string>()(backup.first);
  if (sifted_ == hash && need_.cause != BackupNeed::Cause::kUnusable) return absl::OkStatus();
  std::vector<BackupInfo> usable;
  std::set<std::string> unusable;
  for (const Backup& backup : backups_->all()) {
    if (!IsListed(backup)) continue;
    BackupInfo outline = backup.second.Outline(backup.first);
    const auto is_former = [&outline](const BackupInfo& b) { return b.id == outline.builds_on; };
    if (!outline.builds_on.empty())
      outline.former =
          std::make_shared<const BackupInfo>(*std::find_if(usable.rbegin(), usable.rend(), is_former));
    usable.push_back(std::move(outline));
    unusable.insert(backup.first);
  }
  MAINSTAY_ASSIGN_OR_RETURN(need_, KeepRestorable(store_, info_, keys_, kNoDeadlineOfItsOwn, &usable));
  for (const BackupInfo& backup : usable) unusable.erase(backup.id);
  unusable_ = std::move(unusable);
  sifted_ = hash;
  return absl::OkStatus();
}

absl::Status ArchiveSurvey::ListWal(uint64_t stored) {
  const StoredBackup* newest = nullptr;
  uint64_t first = UINT64_MAX;
  uint32_t first_timeline = UINT32_MAX;
  for (const Backup& backup : backups_->all()) {
    if (!IsChosen(backup)) continue;
    newest = &backup.second;
    first = std::min(first, newest->start);
    first_timeline = std::min(first_timeline, newest->timeline);
  }
  if (newest == nullptr) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(wal_->ListRecent(newest->start, stored, kPagesALook));
  MAINSTAY_RETURN_IF_ERROR(wal_->CheckHistories(first_timeline, kHistoriesALook));
  return wal_->ListOlder(first, std::min(newest->start, stored), kPagesALook);
}

// Retention deletes backups before their WAL. So the oldest backups are listed after the WAL, or WAL that
// expires meanwhile would seem lost.
absl::Status ArchiveSurvey::ListArchive(uint64_t stored) {
  int reads = kReadsALook;
  MAINSTAY_RETURN_IF_ERROR(backups_->ListNewest());
  absl::Status status = backups_->ReadChanged(&reads);
  // One old object that cannot be read, as in cold storage, must not hide the state of the newer ones.
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) return status;
  MAINSTAY_RETURN_IF_ERROR(FindUnusable());
  MAINSTAY_RETURN_IF_ERROR(ListWal(stored));
  MAINSTAY_RETURN_IF_ERROR(backups_->ListOthers(kPagesALook));
  return status.ok() ? backups_->ReadChanged(&reads) : status;
}

// A backup has expired, rather than been lost, if backup.keep does not need it, or if
// `mainstay backup --expire` has said so.
void ArchiveSurvey::ForgetExpired(int64_t keep_since_ms) {
  std::vector<std::string> gone;
  size_t expired = 0;
  for (const Backup& backup : backups_->all()) {
    const StoredBackup& b = backup.second;
    if (b.contents.earlier_expired || (IsListed(backup) && b.ended_ms <= keep_since_ms))
      expired = gone.size();
    if (b.state == StoredBackup::State::kGone) gone.push_back(backup.first);
  }
  for (size_t i = 0; i < expired; ++i) backups_->Forget(gone[i]);
}

absl::Status ArchiveSurvey::Look(const ArchiveStatus& archive, const std::vector<std::string>& keys,
                                 int64_t keep_since_ms) {
  const absl::StatusOr<ArchiveInfo> info =
      ReadArchiveInfo(store_, cluster_, archive.archive, kNoDeadlineOfItsOwn);
  if (IsLost(info.status())) {
    summary_ = {};
    summary_.info.id = archive.archive;
    summary_.findings = {LostArchive(archive.archive, info.status())};
    summary_.lost = true;
    return absl::OkStatus();
  }
  if (!info.ok()) return info.status();
  if (info_.id != info->id || lineage_->current != archive.lineage->current)
    MAINSTAY_RETURN_IF_ERROR(Begin(archive, *info));
  if (std::exchange(keys_, keys) != keys) sifted_.reset();
  absl::Status status = ReadFormer();
  absl::Status listed = ListArchive(archive.stored);
  status.Update(listed);
  if (!backups_->listed()) return status;
  listed = FindUnusable();
  if (listed.ok()) ForgetExpired(keep_since_ms);
  status.Update(listed.ok() ? Judge() : listed);
  return status;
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
  // Without WAL, it is one that a primary began just before it failed.
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> wal,
                            store->List({info->Folder() + "wal/", "", 1}, deadline));
  if (wal.empty()) return FindOtherCluster(store, cluster, id, deadline);
  return absl::StrCat(folder, id, " (system identifier ", info->system_id, ", begun ",
                      FormatUtcSeconds(info->created_ms), ")");
}

}  // namespace mainstay::backup
