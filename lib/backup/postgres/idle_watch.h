// Detects an idle cluster, whose WAL uploads can wait (backup.idle_interval). The agent's probe commits every
// second, so WAL never stands still, and storages charge for each request.
//
//   watch.Scan(flushed, segment_bytes, open_segment);
//   if (!watch.UploadCanWait(stored)) { upload; watch.Uploaded(); }
//
// Fails safe: WAL that cannot be read or understood counts as a client's write.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_IDLE_WATCH_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_IDLE_WATCH_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "lib/base/file.h"
#include "lib/base/time.h"

namespace mainstay::backup {

class IdleWatch {
 public:
  using OpenSegment = absl::FunctionRef<absl::StatusOr<UniqueFd>(uint64_t start)>;

  // A cluster is idle once no client has written for `interval`; it then uploads once per `interval`.
  // 0: never idle.
  IdleWatch(Duration interval, const Clock* clock) : interval_(interval), clock_(clock) {}

  // Reads the WAL between the last call and `flushed`.
  void Scan(uint64_t flushed, uint64_t segment, OpenSegment open);
  // Call when the archive or timeline changes: earlier scans no longer apply.
  void Reset() { scanned_ = 0; }
  void Uploaded() { next_upload_ = clock_->Now() + interval_; }

  bool idle() const { return clock_->Now() >= idle_at_; }
  // `stored`: where the archive ends.
  bool UploadCanWait(uint64_t stored) const {
    return idle() && stored >= writes_end_ && clock_->Now() < next_upload_;
  }

 private:
  const Duration interval_;
  const Clock* const clock_;
  uint64_t scanned_ = 0;
  uint64_t writes_end_ = 0;  // no client has written after this position
  MonoTime idle_at_ = MonoTime::Never();
  MonoTime next_upload_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_IDLE_WATCH_H_
