// Reads the database's state from the shim for a probe, so that a hung shim causes no failover. If the shim
// does not answer, its last state is used and the database itself is probed. Otherwise a primary with a
// frozen shim would count as hung, could not be killed and would lose its lease: another member would be
// promoted while this one still accepts writes.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_SHIM_STATUS_H_
#define MAINSTAY_LIB_ENGINE_COMMON_SHIM_STATUS_H_

#include <optional>

#include "absl/status/statusor.h"
#include "lib/base/log.h"
#include "lib/base/time.h"
#include "lib/shim/client.h"

namespace mainstay::engine {

class ShimStatus {
 public:
  // Waits at most 300 ms, to leave time for the database. Falls back to the last state only if the database
  // was running then and the shim merely timed out; a shim that is gone gives Unavailable.
  absl::StatusOr<shim::State> Ask(shim::Client* shim, MonoTime deadline);

 private:
  std::optional<shim::State> last_;
  bool silent_ = false;
  LogLimiter limiter_{std::chrono::seconds(10)};
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_SHIM_STATUS_H_
