// Fencing check before a database is opened for writes: the shim must hold a kill deadline for the current
// epoch.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_FENCE_GUARD_H_
#define MAINSTAY_LIB_ENGINE_COMMON_FENCE_GUARD_H_

#include <optional>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/shim/client.h"

namespace mainstay::engine {

class FenceGuard {
 public:
  // Call with every state that the shim reports.
  void Notice(const shim::State& state) {
    if (state.armed.has_value()) armed_ = state.armed;
  }
  // Waits until the shim holds a deadline for `epoch`. The shim forgets its deadline when the database exits,
  // stops writing or starts as a replica, and the election may not know that yet. The last deadline is still
  // what the election asked for, so it is armed again (never a later one); failing that, this polls every
  // `look` for a lease renewal. A deadline armed now stays until it fires or is extended, so call this right
  // before a start as primary or a promotion. FailedPrecondition: no deadline within 3 s.
  absl::Status AwaitArmed(shim::Client* shim, const Canceller& canceller, election::Epoch epoch,
                          Duration look, MonoTime deadline);

 private:
  std::optional<shim::Armed> armed_;  // the last deadline that the shim was seen to hold
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_FENCE_GUARD_H_
