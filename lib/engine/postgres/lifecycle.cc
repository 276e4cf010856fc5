// Reopens, stops, kills and restarts the database, and reports full disks. postmaster.h manages its
// processes.
#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

// ---- starting ----

// Checks the volumes directly: a database that cannot write may exit before it reports the reason.
bool PostgresEngine::CheckDisksFull(MonoTime now) {
  if (now < next_disks_) return disk_full_;
  next_disks_ = now + seconds(1);
  std::string full = postmaster_.FullDisks();
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; !full.empty() && limiter.Allow(now, &held))
    Log(LogLevel::kError, "postgres", "the disk is full: the database has stopped, or soon will",
        {{"why", full}});
  disk_full_ = !full.empty();
  board_.Set(problem::kDisksFull, std::move(full));
  return disk_full_;
}

absl::Status PostgresEngine::StartPrimary(election::Epoch epoch, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(fence_guard_.AwaitArmed(&shim_, canceller_, epoch, milliseconds(20), deadline));
  // Clear the mark only now that opening is certain: if the lock is lost earlier, the data remain disposable.
  MAINSTAY_RETURN_IF_ERROR(dir_.ForgetUnopened());
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(false));
  MAINSTAY_RETURN_IF_ERROR(dir_.SetRecoverySignal(conf_.role().recover));
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts,
                            postmaster_.StartAs(shim::StartKind::kPrimary, epoch, deadline));
  board_.SetActivity("opening: crash recovery");
  const absl::Status status = postmaster_.WithFullDisks(
      conf_.role().recover ? postmaster_.AwaitRecovered(starts, deadline)
                           : postmaster_.WaitAccepting(options_.socket_dir, starts, deadline));
  board_.SetActivity("");
  return status;
}

// Reopens a former primary on the same timeline. It acknowledges no writes until SyncSet has applied the real
// synchronous standbys.
absl::StatusOr<LogEnd> PostgresEngine::Reopen(const election::EngineRequest& op, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(SavePersistentState(op.memory));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  fence_guard_.Notice(state);
  // Swap only after the new term is persisted, so that restored data are never taken for the previous term's.
  if (op.restored) MAINSTAY_RETURN_IF_ERROR(PutRestored(deadline));
  MAINSTAY_RETURN_IF_ERROR(upgrader_.GiveUp(deadline));
  conf_.LoadRole();
  if (!state.running()) {
    if (dir_.Empty()) return absl::FailedPreconditionError("there are no data to open");
    MAINSTAY_RETURN_IF_ERROR(dir_.CheckData());
    MAINSTAY_RETURN_IF_ERROR(dir_.CheckRecovered());
    MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));  // before the files are changed
    MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
    if (control.in_recovery()) {
      // Opening a standby's data without recovery would diverge without a new timeline.
      const absl::Status started = postmaster_.StartDetached(Postmaster::ClosedFrom(deadline));
      if (!absl::IsDeadlineExceeded(started)) MAINSTAY_RETURN_IF_ERROR(started);
      return Promote(op, deadline);
    }
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                              StandbyNames(op.sync, op.peers, op.epoch));
    RoleState role = StandbyRole(op.epoch);
    role.sync = BarrierValue(names);
    role.primary = true;
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
    // With no other member to take over, let crash recovery run long: a second attempt would start over.
    const MonoTime alone = BootClock().Now() + guard_.Active().clone_timeout;
    MAINSTAY_RETURN_IF_ERROR(StartPrimary(op.epoch, op.peers.empty() ? std::max(deadline, alone) : deadline));
    deadline = std::max(deadline, BootClock().Now() + seconds(10));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const bool standby, control_.InRecovery(deadline));
  if (standby) return Promote(op, deadline);
  return FinishOpening(op, 0, deadline);
}

// ---- stopping ----

// A shutdown ends without the standbys that wal_sender_timeout drops, and lets none connect again. So a primary that
// acknowledges alone first waits for one. If that takes long, the pools' clients go on meanwhile, as direct ones do.
absl::StatusOr<uint64_t> PostgresEngine::ServeUntilStandbyCatchesUp() {
  if (!conf_.role().primary || !grace_.began() || !conf_.role().names.names.empty())
    return wal_.last_offset();
  const uint64_t written = postmaster_.FlushedOr(wal_.last_offset());
  absl::Status caught_up = postmaster_.AwaitCatchUp(&grace_, written, BootClock().Now() + seconds(1));
  if (absl::IsDeadlineExceeded(caught_up)) {
    pools_.Resume();
    caught_up = postmaster_.AwaitCatchUp(&grace_, written, MonoTime::Never());
    if (caught_up.ok()) pools_.Insist();
  }
  MAINSTAY_RETURN_IF_ERROR(caught_up);
  return postmaster_.FlushedOr(written);
}

absl::StatusOr<LogEnd> PostgresEngine::Stop(MonoTime deadline) {
  BeginOperation();
  board_.SetActivity("stopping");
  conf_.LoadRole();
  const MonoTime began = BootClock().Now();
  const absl::StatusOr<uint64_t> written = ServeUntilStandbyCatchesUp();
  deadline += pools_.BeforeStop(began);
  // If this fails, the successor is found as after a crash.
  const absl::StatusOr<Position> drained =
      conf_.role().leads_standbys() ? source_.Drain(std::min(deadline, BootClock().Now() + seconds(3)))
                                    : absl::UnavailableError("no standby leader");
  const absl::Status status = written.ok()
                                  ? postmaster_.StopClean(deadline, /*awaits_storage=*/conf_.role().primary,
                                                          conf_.role().primary ? &grace_ : nullptr, *written)
                                  : written.status();
  board_.SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(status);
  if (drained.ok() && drained->in_recovery) return LogEnd{drained->offset, drained->timeline, true};
  // The stop has succeeded even if the end of WAL stays unknown. Wait only 1 s: a shim that exited with its
  // database does not come back, and a switchover is waiting.
  const auto end = wal_.EndOfStopped(BootClock().Now() + seconds(1));
  if (!end.ok())
    Log(LogLevel::kWarn, "postgres", "stopped; the end of its log is not known", {{"error", end.status()}});
  return end.ok() ? *end : LogEnd{wal_.last_offset(), wal_.last_timeline(), false};
}

absl::Status PostgresEngine::Kill(MonoTime deadline) {
  BeginOperation();
  return postmaster_.Kill(deadline);
}

absl::Status PostgresEngine::Checkpoint(MonoTime deadline) {
  BeginOperation();
  const MonoTime began = BootClock().Now();
  absl::Status written = control_.Sql("CHECKPOINT", {}, deadline).status();
  if (handover_.Asked(conf_.role().epoch, began)) {
    pools_.Insist();  // an outage does not wait for a transaction
  } else {
    MAINSTAY_RETURN_IF_ERROR(pools_.Hold(began, /*leaving=*/grace_.began()));
  }
  return written;
}

// ---- administrators ----

absl::Status PostgresEngine::Restart(MonoTime deadline) {
  BeginOperation();
  conf_.LoadRole();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  fence_guard_.Notice(state);
  const RoleState before = conf_.role();
  // A hung standby cannot say what it is, but its files do: a promotion removes standby.signal.
  const bool standby_by_files = state.running() && !before.primary && dir_.HasStandbySignal();
  absl::StatusOr<bool> in_recovery = control_.InRecovery(
      standby_by_files ? std::min(deadline, BootClock().Now() + options_.connect_timeout) : deadline);
  if (standby_by_files && GaveNoAnswer(in_recovery.status()) && BootClock().Now() < deadline)
    in_recovery = true;
  MAINSTAY_ASSIGN_OR_RETURN(const bool standby, in_recovery);
  const MonoTime began = BootClock().Now();
  if (pools_.Applies()) {
    // Held clients would wait for all that the shutdown has to write.
    const absl::Status written =
        control_.Sql("CHECKPOINT", {}, std::min(deadline, began + seconds(5))).status();
    if (!written.ok())
      Log(LogLevel::kWarn, "postgres", "no checkpoint before the restart", {{"error", written}});
  }
  MAINSTAY_RETURN_IF_ERROR(pools_.Hold(began));
  deadline += pools_.BeforeStop(began);
  const Duration left = deadline - BootClock().Now();
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(deadline, /*awaits_storage=*/!standby));
  // A slow stop must not use up the time for the start.
  if (board_.HasStorageBacklog()) deadline = std::max(deadline, BootClock().Now() + left);
  board_.NoteProgress();
  if (standby) {
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(before));
    MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
    MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts,
                              postmaster_.StartAs(shim::StartKind::kStandby, 0, deadline));
    return postmaster_.WithFullDisks(postmaster_.WaitAccepting(options_.socket_dir, starts, deadline));
  }
  election::EngineRequest op;
  op.epoch = before.epoch;
  op.sync = before.names;
  op.peers = peers_.members;
  MAINSTAY_ASSIGN_OR_RETURN(op.memory, LoadPersistentState());
  op.site = op.memory.site;
  return Reopen(op, deadline).status();
}

}  // namespace mainstay::engine::postgres
