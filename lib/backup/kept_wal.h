// WAL that is not archived yet and that a standby does not have, since it was cloned or rewound later. Without
// copies of the leader's files a failover would end the archive, as nobody else has that WAL. What is before the
// standby's slot lies in pg_wal/unarchived: the server passes that folder over, and a base backup does not have it.
//
//   before the first start: InheritSlot(data_dir, &leader, deadline)
//   on a standby: KeepWal(UnarchivedWalDir(data_dir), own_slot, &leader, patience)
//   on a primary: WalArchiver reads the folder (Options::kept_dir) and removes it once all of it is stored
//
// Errors: of the leader and the file system; ResourceExhausted: no room. What is complete stays, so another call
// goes on.
#ifndef MAINSTAY_LIB_BACKUP_KEPT_WAL_H_
#define MAINSTAY_LIB_BACKUP_KEPT_WAL_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/backup/primary.h"

namespace mainstay::backup {

inline constexpr char kUnarchivedWalFolder[] = "unarchived";  // in pg_wal
std::string UnarchivedWalDir(const std::string& data_dir);

// For data that pg_basebackup or pg_rewind has just made: the leader's slot, and the WAL from there to where replay
// begins. Only as a file can a slot be that far back. After an error there is no slot, and KeepWal does the work.
absl::Status InheritSlot(const std::string& data_dir, Primary* leader, MonoTime deadline);

// `own`: the standby's copy of the archive's slot. Returns from where on its server keeps WAL itself, which
// holds until another member leads. `patience`: with one request.
absl::StatusOr<uint64_t> KeepWal(const std::string& dir, const Slot& own, Primary* leader, Duration patience);

// Removes the files and the folder.
void RemoveUnarchivedWal(const std::string& dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_KEPT_WAL_H_
