// What every database that just opened for writes gets, promoted or reopened: the epoch in its log, the real
// sync set, then slots and a checkpoint, which nobody waits for.
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;

// In the log itself: which epoch what follows belongs to. Not waited for: the next commit flushes it.
absl::Status PostgresEngine::MarkEpoch(election::Epoch epoch, MonoTime deadline) {
  return control_
      .Sql("SELECT pg_catalog.pg_logical_emit_message(false, 'mainstay', $1)",
           {absl::StrCat("epoch ", epoch, " primary ", options_.member)}, deadline)
      .status();
}

// pg_rewind on the others needs the new timeline in our pg_control; nobody waits for it. Its session is only
// looked at again when the next one is needed.
void PostgresEngine::CheckpointInBackground() {
  background_.Close();
  const MonoTime deadline = BootClock().Now() + milliseconds(300);
  if (background_.Connect(control_.Local(options_.superuser, options_.socket_dir, 0), deadline).ok()) {
    const absl::Status sent = background_.Send("CHECKPOINT", {});
    if (!sent.ok()) Log(LogLevel::kWarn, "postgres", "no checkpoint after the promotion", {{"error", sent}});
  }
}

void PostgresEngine::SettleAsPrimary(MonoTime deadline) {
  if (!settle_due_) return;
  settle_due_ = false;
  slots_.Open(deadline);  // what did not work before
  if (absl::Status slots = slots_.Keep(peers_.members, true, deadline); !slots.ok()) {
    Log(LogLevel::kWarn, "postgres", "not every member has its slot", {{"error", slots}});
  }
  CheckpointInBackground();
}

// What Promote and Reopen have in common once the database writes. Names are in the file; nothing depends on
// what follows but the return of the others.
absl::StatusOr<LogEnd> PostgresEngine::FinishOpening(const election::EngineRequest& op, uint32_t old_timeline,
                                                     MonoTime deadline) {
  peers_.members = op.peers;
  MAINSTAY_RETURN_IF_ERROR(MarkEpoch(op.epoch, deadline));
  LogEnd end;
  if (old_timeline == 0) {
    // Reopened under the barrier: the real names with proof.
    MAINSTAY_ASSIGN_OR_RETURN(end, sync_.Apply(op, deadline));
  } else {
    MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OfPrimary(deadline));
    if (at.timeline <= old_timeline) {
      return absl::InternalError(
          absl::StrCat("promoted, but the timeline did not rise: ", old_timeline, " -> ", at.timeline));
    }
    end = LogEnd{at.offset, at.timeline, false};
  }
  wal_.Remember(end.offset, end.timeline);
  // Slots and a checkpoint cost tens of milliseconds and nobody waits for them: the next probe sees to both.
  // Until then wal_keep_size holds what the others need.
  settle_due_ = true;
  return end;
}

}  // namespace mainstay::engine::postgres
