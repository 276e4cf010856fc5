// Replays the WAL of a restore over its data, beside the database's own: with the server's program, without a
// postmaster, through the shim.
//
//   MAINSTAY_RETURN_IF_ERROR(restore.Fetch(tell));
//   MAINSTAY_RETURN_IF_ERROR(Recover(plan, restore, dir, &shim, tell));
//
// The data are then as after a clean shutdown of a primary. Errors: of files and of the server's program. Thread
// rules: blocks the calling thread.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_RECOVER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_RECOVER_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/restore.h"
#include "lib/engine/postgres/text/controldata.h"
#include "lib/shim/client.h"

namespace mainstay::backup {

// `dir`: <the shim's data directory>.SUFFIX, where `restore` has put the data.
absl::Status Recover(const RestorePlan& plan, const Restore& restore, const std::string& dir,
                     shim::Client* shim, const std::function<void(const RestoreProgress&)>& tell);

// The server replays CREATE TABLESPACE with the folder that it had then, and writes over what is there.
// FailedPrecondition: on this machine that would be another copy's files.
absl::Status CheckNewTablespaces(const RestorePlan& plan, const Restore& restore);

absl::StatusOr<engine::postgres::ControlData> ControlOf(const std::string& dir, shim::Client* shim);

// The last thing that a server's program wrote, without the time before it; the last FATAL if there is one.
std::string LastWords(absl::string_view log);

// What a server beside the restored data needs to go on, or one needs to begin with them.
inline constexpr uint64_t kRoomForServer = uint64_t{256} << 20;

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_RECOVER_H_
