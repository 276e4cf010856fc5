// The end of an archive whose data a major upgrade, or its undoing, replaces. No later primary has that WAL,
// and the clients must not wait for the storage. So it is copied to <data>.last-wal-<unix ms>, which looks like
// a data directory to a StoppedPrimary, and uploaded from there.
//
//   with the server stopped: MAINSTAY_RETURN_IF_ERROR(SetLastWalAside(data_dir, deadline));
//   once other data serve:   for (dir : LastWalDirs(data_dir)) FinishArchive(dir, ...)
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_LAST_WAL_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_LAST_WAL_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/backup/postgres/wal_archiver.h"

namespace mainstay::backup {

// Does nothing unless the data were a primary's and have the slot of an archive.
absl::Status SetLastWalAside(const std::string& data_dir, MonoTime deadline);

// Oldest first.
std::vector<std::string> LastWalDirs(const std::string& data_dir);
// When it was made (Unix).
int64_t LastWalTime(const std::string& dir);

// Stores the WAL in `dir`, then deletes it. `serving` is the system identifier of the data that serve now. If
// `dir` is of those, the upgrade has failed and their own archiver goes on, so nothing is stored.
absl::Status FinishArchive(const std::string& dir, const std::string& serving, WalArchiver::Options options,
                           store::ObjectStore* store);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_LAST_WAL_H_
