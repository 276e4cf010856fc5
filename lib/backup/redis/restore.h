// Writes snapshot and stream as an append-only file. Only the server's own loader replays a stream correctly:
// sent by a client, the commands would meet keys that have expired since.
//
// Errors: those of the storage and the file system; DataLoss names a damaged object.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_RESTORE_H_
#define MAINSTAY_LIB_BACKUP_REDIS_RESTORE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "lib/backup/redis/restore_plan.h"
#include "lib/backup/redis/stream_scanner.h"
#include "lib/backup/zstd.h"

namespace mainstay::backup::redis {

class Restore {
 public:
  // `on_read` gets the stored bytes that were read so far.
  Restore(store::ObjectStore* store, const RestorePlan& plan, std::function<void(uint64_t)> on_read)
      : store_(store), plan_(plan), on_read_(std::move(on_read)) {}

  // Without a sink, these only check.
  absl::Status ReadSnapshot(const Sink& sink = nullptr);
  absl::StatusOr<StreamCut> ReadStream(const Sink& sink = nullptr);  // the sink may get more than the cut

  // `dir` must have no data. A server finds the file only once it is whole. `shift`: adds the time since the
  // target to all lifetimes. `compression`: the rdbcompression of the server that is to load it.
  absl::StatusOr<StreamCut> WriteTo(const std::string& dir, bool shift, bool compression = true);

 private:
  absl::StatusOr<StreamCut> WriteFile(const std::string& path, bool shift, bool compression);
  void Count(uint64_t bytes) { on_read_(read_ += bytes); }

  store::ObjectStore* const store_;
  const RestorePlan& plan_;
  const std::function<void(uint64_t)> on_read_;
  uint64_t read_ = 0;
};

inline constexpr char kUnfinishedFile[] = "restoring.tmp";  // all that an interrupted WriteTo leaves

// Makes `file` the whole append-only file that `server` finds in `dir`, in place of any other.
absl::Status InstallAsAof(const std::string& file, const std::string& dir, const ServerKind& server);

// FailedPrecondition: the lifetimes of this backup cannot be shifted.
absl::Status CheckCanShift(const RestorePlan& plan);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_RESTORE_H_
