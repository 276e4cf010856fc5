// Failover to a standby that refuses connections although it has replayed all its WAL. PostgreSQL allows
// reads only once the WAL has described every transaction that was open where replay began, and a transaction
// with more than 64 savepoints is described only when it ends. Without a stream that never happens: after a
// power cut no member would ever answer.
//
// So such a standby is handled without a session: its end of WAL is read from the files, it follows by
// restarting with the stream, and it is promoted by an archive recovery (recovery.signal). For following see
// FollowClosed in follower.cc.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/wal/lsn.h"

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
  // The restart replays the WAL since the last restartpoint again.
  const Duration patience = std::max(deadline - BootClock().Now(), guard_.Active().start_timeout);
  absl::Status started = StartPrimary(op.epoch, BootClock().Now() + patience);
  MonoTime until = BootClock().Now() + patience;
  if (started.ok()) started = AwaitOpened(&until);  // it may accept readers before recovery ends
  board_.SetActivity("");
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

}  // namespace mainstay::engine::postgres
