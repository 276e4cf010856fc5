#include "lib/backup/postgres/stored_backups.h"

#include <algorithm>
#include <climits>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/patient_store.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

using BackupState = StoredBackup::State;

constexpr size_t kBackupNamesAPage = 1000;

std::vector<BackupStream> AllStreams(const BackupInfo& backup) {
  std::vector<BackupStream> out = backup.streams;
  if (backup.file_list.parts > 0) out.push_back(backup.file_list);
  return out;
}

bool AddsUp(const BackupInfo& backup, const StoredBackup::Contents& contents) {
  uint64_t parts = 0, bytes = 0;
  for (const BackupStream& stream : AllStreams(backup)) {
    parts += stream.parts;
    bytes += stream.stored_bytes;
  }
  return parts == contents.parts && bytes == contents.bytes;
}

// `name` follows "BACKUP/".
void AddToContents(absl::string_view name, const store::ObjectInfo& object, StoredBackup::Contents* out) {
  if (name == kExpiryNote) {
    out->earlier_expired = true;
  } else if (name != "done.json" && name != "increment/done.json") {
    ++out->parts;
    out->bytes += object.size;
  } else if (!out->done) {
    out->done = true;
    out->increment = name != "done.json";
    out->done_bytes = object.size;
    out->done_written_ms = object.written_ms;
  }
}

// A window whose end was estimated from upload times ends with its last backup instead.
void DropEstimates(ArchiveEntry* entry) {
  for (RecoveryWindow& window : entry->windows) {
    const int64_t proven_ms = std::max(window.proven_ms, entry->backups[window.last].ended_ms);
    window.complete_ms = std::min(window.complete_ms, proven_ms);
  }
}

// Removes the backups in `lost`, which cut their window in two. So does a new tablespace.
void CutWindows(const std::set<std::string>& lost, ArchiveEntry* entry) {
  std::vector<BackupInfo> kept;
  std::vector<RecoveryWindow> windows;
  auto window = entry->windows.begin();
  bool open = false;  // windows.back() goes on with the next backup
  for (size_t i = 0; i < entry->backups.size(); ++i) {
    for (; window != entry->windows.end() && window->last < i; ++window) open = false;
    BackupInfo& backup = entry->backups[i];
    if (open && AddsTablespace(kept.back().Tablespaces(), backup.Tablespaces())) {
      open = false;
      windows.back().complete_ms = std::min(window->complete_ms, kept.back().ended_ms);
    }
    if (lost.count(backup.id) > 0) {
      if (std::exchange(open, false))
        windows.back().complete_ms = std::min(window->complete_ms, backup.ended_ms - 1 + kAfterTargetMs);
      continue;
    }
    if (window != entry->windows.end() && window->first <= i) {
      if (!std::exchange(open, true)) windows.emplace_back(*window).first = kept.size();
      windows.back().last = kept.size();
    }
    kept.push_back(std::move(backup));
  }
  entry->backups = std::move(kept);
  entry->windows = std::move(windows);
}

}  // namespace

bool AddsTablespace(const std::vector<std::string>& earlier, const std::vector<std::string>& later) {
  return !std::includes(earlier.begin(), earlier.end(), later.begin(), later.end());
}

BackupInfo StoredBackup::Outline(const std::string& id) const {
  BackupInfo out;
  out.id = id;
  out.start = start;
  out.end = end;
  out.timeline = timeline;
  out.end_timeline = end_timeline;
  out.ended_ms = ended_ms;
  out.from_standby = from_standby;
  out.builds_on = builds_on;
  out.keys = keys;
  out.streams.emplace_back().encrypted = encrypted;
  out.file_list.parts = has_file_list ? 1 : 0;
  return out;
}

absl::StatusOr<std::string> FindMissingPart(store::ObjectStore* store, const ArchiveInfo& archive,
                                            const BackupInfo& backup, MonoTime deadline) {
  const std::string folder = backup.Folder(archive), done = folder + "done.json";
  const std::vector<BackupStream> streams = AllStreams(backup);
  std::vector<std::pair<uint32_t, uint64_t>> found(streams.size());  // parts in a row, and their bytes
  bool has_done = false;
  const auto count = [&](const store::ObjectInfo& object) {
    has_done = has_done || object.name == done;
    for (size_t i = 0; i < streams.size(); ++i) {
      auto& [parts, bytes] = found[i];
      if (parts == streams[i].parts || object.name != folder + PartName(streams[i], parts + 1)) continue;
      ++parts;
      bytes += object.size;
    }
  };
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(folder, "", count, deadline));
  if (!has_done) return done + " is missing";
  for (size_t i = 0; i < streams.size(); ++i) {
    const auto [parts, bytes] = found[i];
    if (parts < streams[i].parts) return absl::StrCat(folder, PartName(streams[i], parts + 1), " is missing");
    if (bytes != streams[i].stored_bytes) {
      return absl::StrCat(folder, streams[i].name, "-* have ", bytes, " bytes instead of ",
                          streams[i].stored_bytes);
    }
  }
  return "";
}

absl::Status CheckChain(store::ObjectStore* store, const ArchiveInfo& archive, const BackupInfo& backup,
                        MonoTime deadline) {
  for (const BackupInfo* link : backup.Chain()) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string missing, FindMissingPart(store, archive, *link, deadline));
    if (!missing.empty())
      return absl::DataLossError(
          absl::StrCat("the base backup ", backup.id, " cannot be restored: ", missing));
  }
  return absl::OkStatus();
}

absl::Status CheckNoNewerChain(store::ObjectStore* store, const ArchiveInfo& archive,
                               const BackupInfo& backup, const std::string& next, MonoTime deadline) {
  const std::string base = archive.Folder() + "base/";
  const std::vector<const BackupInfo*> chain = backup.Chain();
  std::string full;
  const auto look = [&](const store::ObjectInfo& object) {
    const std::string id = object.name.substr(base.size(), object.name.find('/', base.size()) - base.size());
    const auto is_it = [&id](const BackupInfo* link) { return link->id == id; };
    if (IsId(id) && id > chain.front()->id && id < next && std::none_of(chain.begin(), chain.end(), is_it) &&
        !absl::StartsWith(object.name, base + id + "/increment/"))
      full = id;
  };
  // Not those that overlapped the chain's own, or a schedule shorter than a full backup would make no others.
  const std::string after = base + NewId(chain.front()->ended_ms).substr(0, kIdTime);
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(base, after, look, deadline));
  if (full.empty()) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("another full backup, ", full, ", has begun a newer chain"));
}

absl::Status LeaveOutIncomplete(store::ObjectStore* store, Catalog* catalog) {
  for (ArchiveEntry& entry : catalog->archives) {
    if (entry.backups.empty()) continue;
    StoredBackups stored(store, entry.info);
    MAINSTAY_RETURN_IF_ERROR(stored.ListNewest());
    std::set<std::string> lost;
    for (const BackupInfo& backup : entry.backups) {
      const auto seen = stored.all().find(backup.id);
      std::string why;
      if (lost.count(backup.builds_on) > 0) {
        why =
            absl::StrCat(backup.Folder(entry.info), " builds on ", backup.builds_on, ", which is incomplete");
      } else if (seen == stored.all().end() || !AddsUp(backup, seen->second.contents)) {
        MAINSTAY_ASSIGN_OR_RETURN(why, FindMissingPart(store, entry.info, backup, kNoDeadlineOfItsOwn));
      }
      if (why.empty()) continue;
      lost.insert(backup.id);
      catalog->damaged.push_back(std::move(why));
    }
    DropEstimates(&entry);
    CutWindows(lost, &entry);
  }
  return absl::OkStatus();
}

std::string StoredBackups::DoneObject(const std::string& id) const {
  return absl::StrCat(folder_, id, all_.at(id).contents.increment ? "/increment" : "", "/done.json");
}

void StoredBackups::Seen(const std::string& id, const StoredBackup::Contents& contents) {
  const auto known = all_.find(id);
  if (!contents.done) {  // being made, abandoned, or being deleted
    if (known != all_.end()) known->second.state = BackupState::kGone;
    return;
  }
  StoredBackup& backup = all_[id];
  if (backup.state == BackupState::kGone || backup.contents != contents) backup.state = BackupState::kUnread;
  backup.contents = contents;
}

void StoredBackups::NotSeen(const std::string& after, const std::string& before) {
  for (auto it = all_.upper_bound(after); it != all_.end() && (before.empty() || it->first < before); ++it)
    it->second.state = BackupState::kGone;
}

absl::StatusOr<std::string> StoredBackups::List(const std::string& from, int pages) {
  store::ListQuery query{folder_, from.empty() ? "" : folder_ + from, kBackupNamesAPage};
  const auto first = all_.lower_bound(from);
  std::string judged = first == all_.begin() ? "" : std::prev(first)->first;  // up to this id
  std::string id;                                                             // of `contents`
  StoredBackup::Contents contents;
  bool progress = false;
  const auto finish_folder = [&] {
    if (id.empty()) return;
    NotSeen(judged, id);
    Seen(id, std::exchange(contents, {}));
    judged = id;
    progress = true;
  };
  for (;; --pages) {
    if (pages <= 0 && progress) return id;
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> page,
                              store_->List(query, kNoDeadlineOfItsOwn));
    for (const store::ObjectInfo& object : page) {
      const absl::string_view name = absl::string_view(object.name).substr(folder_.size());
      const size_t slash = name.find('/');
      if (slash == absl::string_view::npos || !IsId(name.substr(0, slash))) continue;
      if (name.substr(0, slash) != id) {
        finish_folder();
        id = std::string(name.substr(0, slash));
      }
      AddToContents(name.substr(slash + 1), object, &contents);
    }
    if (page.size() < query.limit) break;
    query.after = page.back().name;
  }
  finish_folder();
  NotSeen(judged, "");
  return "";
}

absl::Status StoredBackups::ListNewest() {
  std::string from;
  for (auto it = all_.rbegin(); listed_ && it != all_.rend(); ++it) {
    if (it->second.state == BackupState::kGone) continue;
    if (!from.empty() && it->first > from) continue;
    from = it->second.builds_on.empty() ? it->first : it->second.builds_on;
    if (it->second.builds_on.empty()) break;
  }
  MAINSTAY_RETURN_IF_ERROR(List(from, INT_MAX).status());
  listed_ = true;
  return absl::OkStatus();
}

absl::Status StoredBackups::ListOthers(int pages) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string rest, List("", 1));
  if (rest.empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(cursor_, List(std::max(cursor_, rest), pages));
  return absl::OkStatus();
}

absl::StatusOr<BackupInfo> StoredBackups::Read(const std::string& id) {
  const std::string object = DoneObject(id);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                            store::GetText(store_, object, kMaxInfo, kNoDeadlineOfItsOwn));
  absl::StatusOr<BackupInfo> info = ParseBackupInfo(text);
  if (!info.ok()) return absl::DataLossError(absl::StrCat(object, ": ", info.status().message()));
  info->id = id;
  return info;
}

absl::Status StoredBackups::Check(const std::string& id, StoredBackup* backup) {
  const absl::StatusOr<BackupInfo> info = Read(id);
  if (absl::IsNotFound(info.status()) || IsDamage(info.status())) {
    backup->state = IsDamage(info.status()) ? BackupState::kDamaged : BackupState::kGone;
    backup->problem = std::string(info.status().message());
    return absl::OkStatus();
  }
  if (!info.ok()) return info.status();
  backup->from_standby = info->from_standby;
  backup->encrypted = info->encrypted();
  backup->has_file_list = info->file_list.parts > 0;
  backup->keys = info->keys;
  backup->tablespaces = info->Tablespaces();
  backup->end_timeline = info->end_timeline;
  backup->timeline = info->timeline;
  backup->start = info->start;
  backup->end = info->end;
  backup->ended_ms = info->ended_ms;
  backup->builds_on = info->builds_on;
  backup->problem.clear();
  // The folder may also have leftovers, or have been listed while the last parts were written.
  if (!AddsUp(*info, backup->contents)) {
    MAINSTAY_ASSIGN_OR_RETURN(backup->problem, FindMissingPart(store_, info_, *info, kNoDeadlineOfItsOwn));
  }
  backup->state = backup->problem.empty() ? BackupState::kWhole : BackupState::kIncomplete;
  if (absl::StartsWith(backup->problem, DoneObject(id))) backup->state = BackupState::kGone;
  return absl::OkStatus();
}

absl::Status StoredBackups::ReadChanged(int* budget) {
  for (auto it = all_.rbegin(); it != all_.rend() && *budget > 0; ++it) {
    if (it->second.state != BackupState::kUnread) continue;
    --*budget;
    MAINSTAY_RETURN_IF_ERROR(Check(it->first, &it->second));
  }
  return absl::OkStatus();
}

}  // namespace mainstay::backup
