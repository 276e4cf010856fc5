// Proves that a running standby receives no more WAL.
//
// Emptying primary_conninfo and seeing no walreceiver is not enough: a walreceiver that is just starting
// appears in no view, and the startup process may not have read the new file yet. ConfirmReread proves that
// it has.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DETACHER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DETACHER_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/replay_unblocker.h"

namespace mainstay::engine::postgres {

class Detacher {
 public:
  Detacher(const Instance& instance, ControlSession& control, ConfStore& conf, ReplayUnblocker& unblocker);

  // Call after a role without a primary was written and reloaded.
  absl::Status Detach(MonoTime deadline);
  // Whether a detach that was interrupted has left a stream, or settings that were not reloaded.
  absl::StatusOr<bool> StillAttached(MonoTime deadline);

 private:
  absl::Status MeetPostmaster(MonoTime deadline);
  absl::Status ConfirmReread(MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  ControlSession& control_;
  ConfStore& conf_;
  ReplayUnblocker& unblocker_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DETACHER_H_
