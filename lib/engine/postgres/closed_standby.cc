// A standby that takes no connections, though it has replayed all that it has. PostgreSQL lets nobody read before the
// log has told of every transaction that was open where replay began, and one with more than 64 savepoints is told of
// only when it ends. Without a stream that never comes: after a power cut no member would ever answer.
//
// So such data tell their end by their files, follow by a restart with the stream, and open by a recovery that ends
// (recovery.signal), for which no session is needed.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/lsn.h"
#include "lib/engine/postgres/names.h"

namespace mainstay::engine::postgres {

using std::chrono::seconds;

absl::StatusOr<LogEnd> PostgresEngine::FreezeClosed(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OnDisk(control, deadline));
  if (control.crashed()) return StillReplaying(at.to_replay);
  Log(LogLevel::kInfo, "postgres", "not accepting connections yet: reading the end of the log from its files",
      {{"end", FormatLsn(at.offset)}, {"timeline", at.timeline}});
  wal_.Remember(at.offset, std::max(at.timeline, wal_.last_timeline()));
  LogEnd end{at.offset, wal_.last_timeline(), false};
  end.to_replay = at.to_replay;
  return end;
}

absl::StatusOr<LogEnd> PostgresEngine::OpenClosed(const election::EngineRequest& op, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Position before, wal_.OnDisk(control, deadline));
  Log(LogLevel::kWarn, "postgres", "not accepting connections: promoting by a restart",
      {{"epoch", op.epoch}});
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names, StandbyNames(op.sync, op.peers, op.epoch));
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(deadline));
  RoleState role = StandbyRole(op.epoch);
  role.sync = BarrierValue(names);
  role.primary = role.recover = true;
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  // It replays once more since its last restartpoint.
  const Duration patience = std::max(deadline - BootClock().Now(), guard_.Active().start_timeout);
  absl::Status started = StartPrimary(op.epoch, BootClock().Now() + patience);
  MonoTime until = BootClock().Now() + patience;
  if (started.ok()) started = AwaitOpened(&until);  // it may let readers in before its end
  board_.Say("");
  role.recover = false;
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  MAINSTAY_RETURN_IF_ERROR(Remove(dir_.In(kReplayingName)));
  MAINSTAY_RETURN_IF_ERROR(started);
  const MonoTime soon = BootClock().Now() + seconds(10);
  MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OfPrimary(soon));
  if (at.timeline <= before.timeline)
    return absl::InternalError(
        absl::StrCat("opened, but the timeline did not rise: ", before.timeline, " -> ", at.timeline));
  return FinishOpening(op, 0, soon);
}

// pg_control has the end of a crashed primary's log as soon as all of it is replayed, that of a standby when it is
// stopped. Unavailable: it gets on, and the next Follow goes on waiting. DeadlineExceeded: it stands still.
absl::Status PostgresEngine::AwaitReplayedOnDisk(uint64_t end, MonoTime deadline) {
  board_.Say("replaying what was received");
  absl::StatusOr<ControlData> control = binaries_.ReadControlData(deadline);
  const uint64_t before = control.ok() ? control->min_recovery : 0;
  absl::Status slept;
  while (slept.ok() && control.ok() && control->min_recovery < end) {
    slept = canceller_.Sleep(seconds(1), deadline);
    board_.NoteProgress();
    control = binaries_.ReadControlData(BootClock().Now() + seconds(5));
  }
  board_.Say("");
  if (absl::IsCancelled(slept)) return slept;
  MAINSTAY_RETURN_IF_ERROR(control.status());
  if (control->min_recovery >= end) return absl::OkStatus();
  if (control->crashed() || control->min_recovery != before)
    return absl::UnavailableError("still replaying the received WAL; the rewind starts afterwards");
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(BootClock().Now() + seconds(30)));
  MAINSTAY_ASSIGN_OR_RETURN(control, binaries_.ReadControlData(BootClock().Now() + seconds(5)));
  if (control->min_recovery >= end) return absl::OkStatus();
  return absl::DeadlineExceededError("replay stands still");
}

absl::Status PostgresEngine::FollowClosed(Connection* session, const Target& target, const LeaderFacts& facts,
                                          MonoTime deadline) {
  const bool on_its_way = !conf_.role().primary && conf_.role().leader == target.member.name &&
                          conf_.role().epoch == target.epoch && !conf_.role().primary_conninfo.empty();
  if (on_its_way)
    return absl::OkStatus();  // its primary sees the stream; probes tell when it lets readers in
  if (!conf_.role().primary_conninfo.empty() || conf_.role().primary) {
    MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(std::min(deadline, BootClock().Now() + seconds(30))));
    return FollowStopped(session, target, facts, deadline);
  }
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OnDisk(control, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            session->Query("SELECT pg_catalog.pg_current_wal_flush_lsn()", {}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Ancestry ancestry,
                            CompareLogs(session, target, facts, rows.lsn(0, 0), at, deadline));
  if (ancestry.log_gone) return CloneInstead(session, target, facts, ancestry.why, deadline);
  if (ancestry.ancestor) {
    MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(std::min(deadline, BootClock().Now() + seconds(30))));
    MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, deadline));
    return StartAttached(target, deadline);
  }
  if (!LeftByRestore(facts.lineage, at.timeline))
    CountLost(target.member.name, at.timeline, at.offset, ancestry.beyond);
  if (!ancestry.rewindable) return CloneInstead(session, target, facts, ancestry.why, deadline);
  const absl::Status replayed =
      AwaitReplayedOnDisk(at.offset, std::min(deadline, BootClock().Now() + guard_.Active().start_timeout));
  if (absl::IsDeadlineExceeded(replayed)) return CloneInstead(session, target, facts, ancestry.why, deadline);
  MAINSTAY_RETURN_IF_ERROR(replayed);
  return Rewind(session, target, facts, deadline);
}

}  // namespace mainstay::engine::postgres
