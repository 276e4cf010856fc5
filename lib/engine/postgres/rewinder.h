// Runs pg_rewind on the stopped data, after all received WAL has been replayed. rejoin.cc decides when to
// rewind, retry or clone instead.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_REWINDER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_REWINDER_H_

#include <cstdint>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/postmaster.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/replay_unblocker.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

class Rewinder {
 public:
  Rewinder(const Instance& instance, ControlSession& control, ConfStore& conf, const PrimaryClient& leader,
           Postmaster& postmaster, ReplayUnblocker& unblocker);

  absl::Status AwaitReplayed(MonoTime deadline);
  absl::Status AwaitReplayedOnDisk(uint64_t end,
                                   MonoTime deadline);  // of a standby that takes no connections
  absl::Status RewindOnce(const Target& target, bool* touched, MonoTime deadline);

 private:
  const Options& options_;
  const DataDir& dir_;
  const Canceller& canceller_;
  shim::Client& shim_;
  StatusBoard& board_;
  Binaries& binaries_;
  ControlSession& control_;
  ConfStore& conf_;
  const PrimaryClient& leader_;
  Postmaster& postmaster_;
  ReplayUnblocker& unblocker_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_REWINDER_H_
