// Copies unarchived WAL from the primary to a standby that lacks it because it was cloned or rewound later.
// Without the copy, a failover would leave a gap in the archive, as no other member has that WAL. WAL older
// than the standby's replication slot goes to pg_wal/unarchived, which the server and base backups ignore.
//
//   before the first start: InheritSlot(data_dir, &leader, deadline)
//   on a standby: KeepWal(UnarchivedWalDir(data_dir), own_slot, &leader, patience)
//   on a primary: WalArchiver reads the folder (Options::kept_dir) and removes it once all of it is stored
//
// Errors: those of the primary and the file system; ResourceExhausted: the disk is too full. Completed files
// stay, so another call resumes.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_UNARCHIVED_WAL_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_UNARCHIVED_WAL_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/backup/postgres/primary.h"

namespace mainstay::backup {

inline constexpr char kUnarchivedWalFolder[] = "unarchived";  // in pg_wal
std::string UnarchivedWalDir(const std::string& data_dir);

// For data fresh from pg_basebackup or pg_rewind: copies the primary's archive slot, and the WAL from the
// slot to the start of replay. The slot is copied as a file, the only way to place it that far back. After an
// error there is no slot, and KeepWal does the work.
absl::Status InheritSlot(const std::string& data_dir, Primary* leader, MonoTime deadline);

// `own`: the standby's copy of the archive slot. Returns the position from which the standby's server retains
// WAL itself, valid until the primary changes. `patience`: the timeout per request.
absl::StatusOr<uint64_t> KeepWal(const std::string& dir, const Slot& own, Primary* leader, Duration patience);

// Removes the files and the folder.
void RemoveUnarchivedWal(const std::string& dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_UNARCHIVED_WAL_H_
