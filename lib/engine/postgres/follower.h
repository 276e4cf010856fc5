// Makes this member a standby of the primary. A running standby is repointed without a restart. Stopped data
// are first started without an upstream, which finds the exact end of their WAL, and are compared with the
// primary's history before they stream. Data that cannot follow are rewound or cloned (rejoin.cc).
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_FOLLOWER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_FOLLOWER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "lib/base/backoff.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/cloner.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf/settings_guard.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/detacher.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/postmaster.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/replay_unblocker.h"
#include "lib/engine/postgres/rewinder.h"
#include "lib/engine/postgres/slots.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal_comparer.h"
#include "lib/engine/postgres/wal_position.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

class Follower {
 public:
  Follower(const Instance& instance, const SettingsGuard& guard, ControlSession& control, ConfStore& conf,
           WalPosition& wal, PrimaryClient& leader, ReplicationSlots& slots, Postmaster& postmaster,
           Detacher& detacher, ReplayUnblocker& unblocker);

  // As in Engine. The role must be loaded (ConfStore::LoadRole).
  absl::Status Follow(Target target, MonoTime deadline);
  absl::Status Reinit(MonoTime deadline);

  // With each probe that finds it streaming: ends the backoff between clones, and removes former data.
  void Streaming(MonoTime deadline);

  // The steps of Follow, for SourceFollower. All but the last need a running standby.
  absl::StatusOr<Ancestry> Compare(Connection* session, const Target& target, const PrimaryInfo& facts,
                                   Position* at, MonoTime deadline);
  absl::Status Attach(const Target& target, MonoTime deadline);
  // For data that are an ancestor of the target's. Returns whether the server was stopped.
  absl::StatusOr<bool> StopToForgetTimeline(const PrimaryInfo& facts, MonoTime deadline);
  // Rewinds or clones data that are no ancestor of the target's.
  absl::Status Discard(Connection* session, const Target& target, const PrimaryInfo& facts,
                       const Position& at, const Ancestry& ancestry, MonoTime deadline);
  absl::Status CloneOnly(Connection* session, const Target& target, const PrimaryInfo& facts,
                         MonoTime deadline);
  // For Upgrader too: one member at a time, and with a backoff.
  absl::Status CloneInstead(Connection* session, Target target, const PrimaryInfo& facts,
                            const std::string& why, MonoTime deadline);
  // Copies the source's archive. `lost`: what the present data have beyond the source's history.
  absl::Status Restore(const Target& target, const WalFit& present, const Ancestry& lost, MonoTime deadline);

 private:
  // follower.cc
  absl::Status AwaitStandbyLeader(Connection* session, const Target& target, const PrimaryInfo& facts,
                                  const Position& at, MonoTime deadline);
  absl::Status StartAttached(const Target& target, MonoTime deadline);
  void CountLost(const election::Name& leader, const Position& at, const Ancestry& ancestry);
  // Precedes the rewind or clone of data that have WAL which the target lacks; fails if they must be kept.
  absl::Status GiveUpWal(const Target& target, const PrimaryInfo& facts, const Position& at,
                         const Ancestry& ancestry);
  absl::Status FollowRunning(Connection* session, const Target& target, const PrimaryInfo& facts,
                             MonoTime deadline);
  absl::Status FollowStopped(Connection* session, const Target& target, const PrimaryInfo& facts,
                             MonoTime deadline);
  // A standby that takes no connections (closed_standby.cc).
  absl::Status FollowClosed(Connection* session, const Target& target, const PrimaryInfo& facts,
                            MonoTime deadline);
  // FailedPrecondition: the data are of another cluster.
  absl::Status Foreign(const std::string& cluster_id);

  // rejoin.cc
  absl::Status Rejoin(Connection* session, const Target& target, PrimaryInfo facts, const Ancestry& ancestry,
                      MonoTime deadline);
  absl::Status Rewind(Connection* session, const Target& target, PrimaryInfo facts, MonoTime deadline);
  // Runs `work` and reports its start and end for the audit log (Options::told).
  absl::Status RunAudited(const char* action, const Target& target,
                          const std::function<absl::Status()>& work);
  absl::Status Clone(Connection* session, const Target& target, const PrimaryInfo& facts, MonoTime deadline);
  absl::Status CanClone(MonoTime deadline);

  const Options& options_;
  const DataDir& dir_;
  const Canceller& canceller_;
  shim::Client& shim_;
  StatusBoard& board_;
  Binaries& binaries_;
  const SettingsGuard& guard_;
  ControlSession& control_;
  ConfStore& conf_;
  WalPosition& wal_;
  PrimaryClient& leader_;
  ReplicationSlots& slots_;
  Postmaster& postmaster_;
  Detacher& detacher_;
  ReplayUnblocker& unblocker_;

  WalComparer comparer_;
  Rewinder rewinder_;
  Cloner cloner_;
  Target last_target_;                           // of the last Follow
  std::pair<uint32_t, uint64_t> lost_at_{0, 0};  // timeline and end of the last discarded WAL
  int fresh_failures_ = 0;                       // a clone that did not become consistent
  // Between replacement clones, as long as none of them has streamed.
  Backoff clone_backoff_{std::chrono::minutes(1), std::chrono::minutes(64)};
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_FOLLOWER_H_
