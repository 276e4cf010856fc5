// Handles a pg_wal that is a symlink to a separate WAL volume: a clone or restore puts its WAL beside the
// current one. With postgresql.wal_dir, new data get theirs in that directory, wherever the current one is.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_WAL_VOLUME_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_WAL_VOLUME_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::engine::postgres {

// The folder that pg_wal links to; "" : it is no link, or leads nowhere.
std::string LinkedWal(const std::string& data_dir);

// A free folder for the log of another copy, on the same volume; "" : pg_wal is no link. FailedPrecondition:
// there is no place beside the present one. Removes what an interrupted copy left, but not the log of the
// data directories in `kept`.
absl::StatusOr<std::string> WalFolderForCopy(const std::string& data_dir, MonoTime deadline,
                                             const std::vector<std::string>& kept = {});

// A folder in `options.wal_dir` that does not exist yet.
std::string NewWalFolder(const Options& options);
// Removes this member's folders in `options.wal_dir` that belong neither to its data nor to the data
// directories in `kept`: those of interrupted copies, and of data that are gone.
absl::Status RemoveUnusedWal(const Options& options, std::vector<std::string> kept, MonoTime deadline);
// Whether the data have a pg_wal that is not in `wal_dir`.
bool HasWalElsewhere(const std::string& data_dir, const std::string& wal_dir);

// Makes `folder` the pg_wal of data that were just unpacked or upgraded. The few files of theirs move there.
absl::Status LinkWal(const std::string& data_dir, const std::string& folder);

// The log in `folder`, and the folder itself if nothing else is in it. DeadlineExceeded: not all of it yet.
absl::Status RemoveWal(const std::string& folder, MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_WAL_VOLUME_H_
