// Which of an archive's base backups the cluster can count on, and whether it needs a new one at once: a
// failover may have abandoned the newest, or backup.recipients may have changed since it was made.
//
//   MAINSTAY_ASSIGN_OR_RETURN(std::vector<BackupInfo> backups, ReadBackups(store, info.Folder(), deadline));
//   MAINSTAY_ASSIGN_OR_RETURN(BackupNeed need, KeepRestorable(store, info, keys, deadline, &backups));
//
// Errors: those of the storage.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_RESTORABLE_BACKUPS_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_RESTORABLE_BACKUPS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/age/age_keys.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// What done.json records of recipients, sorted. Not the public keys: with those, whoever can write to the
// storage could forge a backup.
std::vector<std::string> KeyFingerprints(const std::vector<AgeRecipient>& recipients);

// Why `backup` is not known to be encrypted for exactly `keys`; "" if it is. No keys: no encryption.
std::string WhyOtherKeys(const BackupInfo& backup, const std::vector<std::string>& keys);

// The first backup from which on neither backups nor WAL need a former key; backups.size(): none.
size_t FirstForKeys(const std::vector<BackupInfo>& backups, const std::vector<std::string>& keys,
                    uint64_t segment);

struct BackupNeed {
  enum class Cause : uint8_t {
    kNone,
    kUnusable,  // the newest backup is abandoned, or the timelines' history is damaged
    // The primary must make this backup. A standby's begins at an earlier checkpoint, whose WAL may be
    // encrypted for the former keys.
    kOtherKeys,
    // An earlier release made the newest backup. The keys may have changed since, so the primary makes one.
    kUnknownKeys,
  };
  Cause cause = Cause::kNone;
  std::string why;
};

// Leaves in `backups` those from which every later second can be restored with `keys`. Takes about one
// request for each timeline.
absl::StatusOr<BackupNeed> KeepRestorable(store::ObjectStore* store, const ArchiveInfo& info,
                                          const std::vector<std::string>& keys, MonoTime deadline,
                                          std::vector<BackupInfo>* backups);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_RESTORABLE_BACKUPS_H_
