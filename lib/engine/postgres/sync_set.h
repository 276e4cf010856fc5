// Changes the synchronous standbys (synchronous_standby_names), with proof that the old rule is gone (rule
// S4).
//
// A reload is not atomic. Each walsender releases waiting commits by the names that it read last. Commits
// wait at all only once the checkpointer has read that there are names, and it does not reload during a fast
// checkpoint. So:
//   1. Set the barrier: FIRST n+1 of the n new standbys and one that does not exist. It acknowledges nothing.
//   2. Prove it: every walsender shows the barrier's priority (2, 3, ...; our other rules give 1), or 0,
//      with which it releases no commit. If commits might not have waited before, a test commit must wait.
//   3. Read the WAL position: everything acknowledged so far lies before it.
//   4. Set the new names. A walsender that still has the barrier acknowledges nothing.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/engine.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/wal_position.h"

namespace mainstay::engine::postgres {

class SyncSet {
 public:
  SyncSet(const Instance& instance, ControlSession& control, ConfStore& conf, WalPosition& wal);

  // On a primary. Returns the position of step 3.
  absl::StatusOr<LogEnd> Apply(const election::EngineRequest& op, MonoTime deadline);
  // With each probe: restores synchronous_standby_names if it was changed from outside.
  void Guard(const std::string& sync_in_force);

  // As a standby it ran under the barrier, so its commits wait from the first one on, if `role` has names.
  void Promoted(const RoleState& role) { waits_proven_ = !role.sync.empty(); }
  void ForgetProof() { waits_proven_ = false; }  // the server starts or stops

 private:
  absl::Status AwaitWalsenders(const std::vector<std::string>& names, MonoTime deadline);
  absl::Status AwaitSentinel(Connection* sentinel, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
  ControlSession& control_;
  ConfStore& conf_;
  WalPosition& wal_;

  bool waits_proven_ = false;  // commits of this run are known to wait for standbys
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_
