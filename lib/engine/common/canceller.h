// Cancellation of engine operations: interrupts the worker's waits. Engine::Cancel() is built on it.
//
// Thread rules: Cancel() and cancelled() from any thread, everything else on the worker. A cancellation lasts
// until Clear().
#ifndef MAINSTAY_LIB_ENGINE_COMMON_CANCELLER_H_
#define MAINSTAY_LIB_ENGINE_COMMON_CANCELLER_H_

#include <atomic>
#include <mutex>

#include "absl/status/status.h"
#include "lib/base/file.h"
#include "lib/base/time.h"

namespace mainstay::engine {

class Canceller {
 public:
  Canceller();
  void Cancel();
  void Clear();
  bool cancelled() const { return cancelled_.load(std::memory_order_acquire); }
  int fd() const { return event_.get(); }  // readable once cancelled, for use with poll()
  // Sleeps, at most until `deadline`; Cancelled or DeadlineExceeded when there is no time left.
  absl::Status Sleep(Duration pause, MonoTime deadline) const;

 private:
  std::atomic<bool> cancelled_{false};
  UniqueFd event_;
  std::mutex mutex_;  // keeps the flag and the event in step
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_CANCELLER_H_
