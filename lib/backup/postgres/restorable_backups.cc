#include "lib/backup/postgres/restorable_backups.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "lib/age/age.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr size_t kFingerprintBytes = 8;

// Whether the backup, or one that it builds on, is encrypted for none of `keys`.
bool NeedsFormerKey(const BackupInfo& backup, const std::vector<std::string>& keys) {
  const std::vector<const BackupInfo*> chain = backup.Chain();
  return std::any_of(chain.begin(), chain.end(), [&keys](const BackupInfo* b) {
    if (b->keys.empty()) return b->encrypted() && keys.empty();
    return std::find_first_of(b->keys.begin(), b->keys.end(), keys.begin(), keys.end()) == b->keys.end();
  });
}

}  // namespace

size_t FirstForKeys(const std::vector<BackupInfo>& backups, const std::vector<std::string>& keys,
                    uint64_t segment) {
  size_t first = backups.size();
  for (bool recorded = false; first > 0 && !NeedsFormerKey(backups[first - 1], keys); --first) {
    // Nothing tells for which keys the WAL was encrypted before the first backup that records them.
    if (recorded && backups[first - 1].keys.empty()) break;
    recorded = !backups[first - 1].keys.empty();
  }
  if (first == 0 || first == backups.size() || !NeedsFormerKey(backups[first - 1], keys)) return first;
  // The keys had changed when the first of these ended, but a standby's backup may begin in older WAL.
  const uint64_t changed = backups[first].end / segment;
  while (first < backups.size() && backups[first].from_standby && backups[first].start / segment <= changed)
    ++first;
  return first;
}

std::vector<std::string> KeyFingerprints(const std::vector<AgeRecipient>& recipients) {
  std::vector<std::string> out;
  for (const AgeRecipient& recipient : recipients) {
    Sha256Stream digest;
    digest.Add(recipient.key);
    out.push_back(absl::BytesToHexString(digest.Finish().substr(0, kFingerprintBytes)));
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

std::string WhyOtherKeys(const BackupInfo& backup, const std::vector<std::string>& keys) {
  if (backup.encrypted() == keys.empty())
    return absl::StrCat("encryption was turned ", keys.empty() ? "off" : "on", " after the backup ",
                        backup.id);
  if (backup.keys == keys) return "";
  if (backup.keys.empty())
    return absl::StrCat("the backup ", backup.id, " does not record which keys it is encrypted for");
  return absl::StrCat("backup.recipients changed after the backup ", backup.id);
}

absl::StatusOr<BackupNeed> KeepRestorable(store::ObjectStore* store, const ArchiveInfo& info,
                                          const std::vector<std::string>& keys, MonoTime deadline,
                                          std::vector<BackupInfo>* backups) {
  using Cause = BackupNeed::Cause;
  if (backups->empty()) return BackupNeed();
  uint32_t oldest = UINT32_MAX;
  for (const BackupInfo& backup : *backups) oldest = std::min(oldest, backup.timeline);
  const BackupInfo newest = backups->back();
  MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::ReadTimelines(store, info, oldest, deadline));
  const absl::Status sorted = TakeAbandoned(&wal, backups).status();
  if (IsDamage(sorted)) {  // every restore needs that history
    backups->clear();
    return BackupNeed{Cause::kUnusable, std::string(sorted.message())};
  }
  MAINSTAY_RETURN_IF_ERROR(sorted);
  const bool abandoned = backups->empty() || backups->back().id != newest.id;
  const size_t first = FirstForKeys(*backups, keys, info.segment);
  backups->erase(backups->begin(), backups->begin() + static_cast<std::ptrdiff_t>(first));
  const std::string other = WhyOtherKeys(newest, keys);
  const bool unknown = newest.encrypted() && newest.keys.empty() && !keys.empty();
  if (!other.empty() && !unknown) return BackupNeed{Cause::kOtherKeys, other};
  if (first > 0 && backups->empty()) {
    return BackupNeed{Cause::kOtherKeys,
                      absl::StrCat("a restore of the backup ", newest.id,
                                   " may need a key that is no longer in backup.recipients")};
  }
  if (abandoned) return BackupNeed{Cause::kUnusable, DescribeAbandoned(newest.id)};
  return unknown ? BackupNeed{Cause::kUnknownKeys, other} : BackupNeed();
}

}  // namespace mainstay::backup
