// Changing which standbys acknowledge writes, with proof that the old rule is gone (rule S4).
//
// A reload is not an instant. Walsenders release waiting sessions under the names
// that each has read last; sessions wait at all only once the checkpointer has
// read that there are names, and it does not read during a fast checkpoint. So:
//   1. The barrier: the new standbys under FIRST n+1 with one that does not exist. Nothing is acknowledged under it.
//   2. Proof: every walsender shows the priority that the barrier gives it (2, 3, ...; under any other rule of ours it is 1), or
//      0, with which it releases nobody. And a commit of ours waits, if sessions might not have waited before.
//   3. The position is read: everything acknowledged so far lies before it.
//   4. The new names. Whoever still has the barrier acknowledges nothing, whoever has the new names acknowledges by them.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/engine.h"
#include "lib/engine/parts/canceller.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/text/conf.h"
#include "lib/engine/postgres/text/options.h"
#include "lib/engine/postgres/wal_position.h"

namespace mainstay::engine::postgres {

class SyncSet {
 public:
  SyncSet(const Instance& instance, ControlSession& control, ConfStore& conf, WalPosition& wal);

  // On a primary. Returns the position of step 3.
  absl::StatusOr<LogEnd> Apply(const election::EngineRequest& op, MonoTime deadline);
  // With each probe: restores synchronous_standby_names if somebody changed it.
  void Guard(const std::string& sync_in_force);

  // As a standby it ran under the barrier, so its commits wait from the first one on, if `role` has names.
  void Promoted(const RoleState& role) { waits_proven_ = !role.sync.empty(); }
  void ForgetProof() { waits_proven_ = false; }  // the server starts or stops

 private:
  absl::Status AwaitWalsenders(const std::vector<std::string>& names, MonoTime deadline);
  absl::Status AwaitSentinel(Connection* sentinel, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  ControlSession& control_;
  ConfStore& conf_;
  WalPosition& wal_;

  bool waits_proven_ = false;  // commits of this start wait for standbys: seen, or so since it started
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SYNC_SET_H_
