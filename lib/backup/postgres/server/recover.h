// WAL replay for a restore in place or a drill: the shim runs postgres in single-user mode on the restored
// data, which lie beside the database's own.
//
//   MAINSTAY_RETURN_IF_ERROR(restore.Fetch(tell));
//   MAINSTAY_RETURN_IF_ERROR(Recover(plan, restore, dir, &shim, tell));
//
// Afterwards the data look like those of a cleanly stopped primary.
// Errors: those of files and of postgres. Blocks the calling thread.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_RECOVER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_RECOVER_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/postgres/restore.h"
#include "lib/engine/postgres/wal/controldata.h"
#include "lib/shim/client.h"

namespace mainstay::backup {

// `dir`: <the shim's data directory>.SUFFIX, where `restore` has put the data.
absl::Status Recover(const RestorePlan& plan, const Restore& restore, const std::string& dir,
                     shim::Client* shim, const std::function<void(const RestoreProgress&)>& tell);

// Replaying CREATE TABLESPACE uses the original folder and overwrites its content.
// FailedPrecondition: on this machine, that folder holds another copy's files.
absl::Status CheckNewTablespaces(const RestorePlan& plan, const Restore& restore);

absl::StatusOr<engine::postgres::ControlData> ControlDataOf(const std::string& dir, shim::Client* shim);

// The last FATAL message in `log`, without its timestamp, or else the last line.
std::string LastLogError(absl::string_view log);

// Disk space to leave free for the running server, or for one that starts on the restored data.
inline constexpr uint64_t kRoomForServer = uint64_t{256} << 20;

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_RECOVER_H_
