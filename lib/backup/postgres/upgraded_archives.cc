#include "lib/backup/postgres/upgraded_archives.h"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/base/result.h"

namespace mainstay::backup {

bool IsIntendedGap(absl::string_view reason) {
  return reason == kBeganByRestore || reason == kBeganByPromotion || reason == kBeganByUpgrade ||
         reason == kBeganByUndo;
}

absl::StatusOr<std::vector<ArchiveInfo>> ReadArchiveInfos(store::ObjectStore* store,
                                                          const std::string& cluster, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> ids, ListArchives(store, cluster, deadline));
  std::vector<ArchiveInfo> out;
  for (const std::string& id : ids) {
    absl::StatusOr<ArchiveInfo> info = ReadArchiveInfo(store, cluster, id, deadline);
    if (!info.ok() && !absl::IsNotFound(info.status()) && !IsDamage(info.status())) return info.status();
    if (info.ok()) out.push_back(*std::move(info));
  }
  std::stable_sort(out.begin(), out.end(),
                   [](const ArchiveInfo& a, const ArchiveInfo& b) { return a.created_ms < b.created_ms; });
  return out;
}

bool ContinuesAcrossUpgrade(const ArchiveInfo& earlier, const ArchiveInfo& later) {
  return !later.former_system_id.empty() && later.former_system_id == earlier.system_id &&
         later.former == earlier.id;
}

void LinkAcrossUpgrade(const std::vector<ArchiveInfo>& all, ArchiveInfo* info) {
  const auto last = std::find_if(all.rbegin(), all.rend(), [info](const ArchiveInfo& a) {
    // Once these data have an archive, one of the former identifier may be that of a restored copy.
    const bool leads_here = info->former.empty() || a.former_system_id == info->system_id;
    return a.system_id == info->system_id ? a.id == info->former
                                          : a.system_id == info->former_system_id && leads_here;
  });
  if (last == all.rend() || last->system_id == info->system_id) return;
  info->former = last->id;
  info->reason = last->server_version > info->server_version ? kBeganByUndo : kBeganByUpgrade;
}

bool WasLeftByUpgrade(const std::vector<ArchiveInfo>& all, const std::string& id,
                      const std::string& system_id) {
  std::set<std::string> since = {id};  // a standby's copy of the slot may be of an earlier archive
  bool passed = false;
  for (const ArchiveInfo& a : all) {
    passed = passed || a.id == id;
    if (passed) since.insert(a.id);
  }
  return std::any_of(all.begin(), all.end(), [&](const ArchiveInfo& a) {
    return a.former_system_id == system_id && a.reason == kBeganByUpgrade && since.contains(a.former);
  });
}

std::vector<std::string> SystemIdsOf(const std::vector<ArchiveInfo>& all, const std::string& system_id) {
  std::set<std::string> ids = {system_id};
  for (size_t before = 0; std::exchange(before, ids.size()) != ids.size();) {
    for (const ArchiveInfo& a : all) {
      if (!a.former_system_id.empty() && (ids.contains(a.system_id) || ids.contains(a.former_system_id)))
        ids.insert({a.system_id, a.former_system_id});
    }
  }
  std::string newest = system_id;
  for (const ArchiveInfo& a : all) {
    if (ids.contains(a.system_id)) newest = a.system_id;
  }
  ids.erase(newest);
  std::vector<std::string> out(ids.begin(), ids.end());
  out.push_back(std::move(newest));
  return out;
}

absl::StatusOr<std::vector<std::string>> ReadSystemIds(store::ObjectStore* store, const std::string& cluster,
                                                       const std::string& system_id, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<ArchiveInfo> all, ReadArchiveInfos(store, cluster, deadline));
  return SystemIdsOf(all, system_id);
}

}  // namespace mainstay::backup
