// Starting, stopping, restarting; what an administrator may ask for.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/names.h"
#include "lib/engine/postgres/tablespaces.h"
#include "lib/engine/postgres/volumes.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A shim that answers does it within this; after that the database is asked, too.
constexpr Duration kShimAlone = milliseconds(300);

// ---- starting ----

absl::StatusOr<uint32_t> PostgresEngine::StartAs(shim::StartKind kind, election::Epoch epoch,
                                                 MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));
  if (dir_.Has(Marker::kRewinding)) {
    return absl::FailedPreconditionError(
        absl::StrCat(dir_.path(), " is half rewound and must not be started: it will be cloned again"));
  }
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckUnused());
  DropSessions();
  slots_.Starting();
  closed_starts_ = 0;  // another shim counts from the beginning
  if (kind == shim::StartKind::kStandby) {
    // Left by an opening that failed, it would stay beside standby.signal until this server restarts as primary.
    MAINSTAY_RETURN_IF_ERROR(dir_.SetRecoverySignal(false));
    MAINSTAY_RETURN_IF_ERROR(StandbySlots::Unproven(dir_.path(), dir_.Nonce()));
  }
  MAINSTAY_RETURN_IF_ERROR(review_.TrySettings(kind, deadline));
  if (kind == shim::StartKind::kStandby && review_.wal_minimal())
    MAINSTAY_RETURN_IF_ERROR(RaiseWalLevel(deadline));
  return shim_.Start(kind, epoch, deadline);
}

// Data that were taken over from a server with wal_level = minimal: PostgreSQL starts no standby with them until
// it has run once with another level. Nobody else can reach this server.
absl::Status PostgresEngine::RaiseWalLevel(MonoTime deadline) {
  Log(LogLevel::kInfo, "postgres",
      "the data were written with wal_level = minimal: starting once without it");
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(false));
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, shim_.Start(shim::StartKind::kIsolated, 0, deadline));
  const absl::Status open = WaitAccepting(IsolatedSocketDir(), starts, deadline);
  const absl::Status stopped = StopClean(deadline);
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  MAINSTAY_RETURN_IF_ERROR(open);
  return stopped;
}

// The volumes that the database writes to, as far as they are full; "" when there is room on all.
std::string PostgresEngine::FullDisks() const {
  std::vector<std::string> paths = {dir_.path(), dir_.In("pg_wal")};
  for (const Tablespace& t : LinkedTablespaces(dir_.path()).value_or(std::vector<Tablespace>()))
    paths.push_back(t.folder);
  return FullVolumes(paths);
}

// For people, whatever the database says: one that could not write may have ended before it told anybody.
bool PostgresEngine::LookAtDisks(MonoTime now) {
  if (now < next_disks_) return disk_full_;
  next_disks_ = now + seconds(1);
  std::string full = FullDisks();
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; !full.empty() && limiter.Allow(now, &held))
    Log(LogLevel::kError, "postgres", "the disk is full: the database has stopped, or soon will",
        {{"why", full}});
  disk_full_ = !full.empty();
  board_.SetFullDisks(std::move(full));
  return disk_full_;
}

// A server that cannot write ends without a word to its clients.
absl::Status PostgresEngine::WithDisks(absl::Status status) const {
  if (status.ok() || absl::IsCancelled(status)) return status;
  const std::string full = FullDisks();
  return full.empty() ? status : absl::Status(status.code(), absl::StrCat(full, "; ", status.message()));
}

absl::StatusOr<LogEnd> PostgresEngine::Promote(const election::EngineRequest& op, MonoTime deadline) {
  absl::StatusOr<LogEnd> end = PromoteStandby(op, deadline);
  if (!end.ok()) return WithDisks(end.status());
  return end;
}

absl::Status PostgresEngine::PrepareStopped(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return absl::OkStatus();
  return StopClean(deadline);
}

absl::Status PostgresEngine::StartDetached(MonoTime deadline) {
  if (dir_.Empty()) return absl::FailedPreconditionError("there are no data to start");
  conf_.LoadRole();
  MAINSTAY_RETURN_IF_ERROR(slots_.NoteFormer(deadline));
  RoleState role = StandbyRole(conf_.role().epoch);
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, StartAs(shim::StartKind::kStandby, 0, deadline));
  const absl::Status open = WaitAccepting(options_.socket_dir, starts, deadline);
  closed_starts_ = absl::IsDeadlineExceeded(open) ? starts : 0;
  return WithDisks(open);
}

absl::Status PostgresEngine::StartPrimary(election::Epoch epoch, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(standing_.AwaitArmed(&shim_, canceller_, epoch, milliseconds(20), deadline));
  // Not before it is certain that it will be opened: a lock that is lost now leaves data that nobody needs.
  MAINSTAY_RETURN_IF_ERROR(dir_.ForgetUnopened());
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(false));
  MAINSTAY_RETURN_IF_ERROR(dir_.SetRecoverySignal(conf_.role().recover));
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, StartAs(shim::StartKind::kPrimary, epoch, deadline));
  board_.Say("opening: crash recovery");
  const absl::Status status =
      WithDisks(conf_.role().recover ? AwaitRecovered(starts, deadline)
                                     : WaitAccepting(options_.socket_dir, starts, deadline));
  board_.Say("");
  return status;
}

// A former primary opened again, same timeline, under a rule that acknowledges nothing until SyncSet proved
// the real one.
absl::StatusOr<LogEnd> PostgresEngine::Reopen(const election::EngineRequest& op, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(SavePersistentState(op.memory));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  standing_.Notice(state);
  // Once what must survive says that it is another term: nobody may take these data for the last one's.
  if (op.restored) MAINSTAY_RETURN_IF_ERROR(PutRestored(deadline));
  conf_.LoadRole();
  if (!state.running()) {
    if (dir_.Empty()) return absl::FailedPreconditionError("there are no data to open");
    MAINSTAY_RETURN_IF_ERROR(dir_.CheckData());
    MAINSTAY_RETURN_IF_ERROR(dir_.CheckRecovered());
    MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
    if (control.in_recovery()) {
      // Opening a standby's data without recovery would fork its timeline where nobody can see it.
      const absl::Status started = StartDetached(ClosedFrom(deadline));
      if (!absl::IsDeadlineExceeded(started)) MAINSTAY_RETURN_IF_ERROR(started);
      return Promote(op, deadline);
    }
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                              StandbyNames(op.sync, op.peers, op.epoch));
    RoleState role = StandbyRole(op.epoch);
    role.sync = BarrierValue(names);
    role.primary = true;
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
    // Where nobody else could lead meanwhile, its recovery takes as long as it takes: a second one would begin anew.
    const MonoTime alone = BootClock().Now() + guard_.Active().clone_timeout;
    MAINSTAY_RETURN_IF_ERROR(StartPrimary(op.epoch, op.peers.empty() ? std::max(deadline, alone) : deadline));
    deadline = std::max(deadline, BootClock().Now() + seconds(10));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const bool standby, control_.InRecovery(deadline));
  if (standby) return Promote(op, deadline);
  return FinishOpening(op, 0, deadline);
}

// ---- stopping ----

// PostgreSQL waits for archive_command at its end. One that a file of the log has waited for longer than a shutdown
// may take will not be done in time either: all that matters is that the other members have the whole log.
bool PostgresEngine::OnlyArchives(MonoTime deadline) {
  const int64_t long_ago =
      UnixMillis() - std::chrono::duration_cast<milliseconds>(guard_.Active().stop_timeout).count();
  if (!WaitsForArchive(dir_.In("pg_wal/archive_status"), long_ago)) return false;
  const MonoTime soon = std::min(deadline, BootClock().Now() + seconds(1));
  const auto control = binaries_.ReadControlData(soon);
  if (!control.ok()) return false;
  if (!control->clean_primary()) return control->state == "shut down in recovery";
  return std::all_of(peers_.standbys.begin(), peers_.standbys.end(), [&](const election::Standby& standby) {
    const auto peer = std::find_if(peers_.members.begin(), peers_.members.end(),
                                   [&](const election::Member& m) { return m.name == standby.name; });
    if (!standby.streaming || peer == peers_.members.end()) return true;
    const auto session = leader_.Connect(*peer, soon);
    if (!session.ok()) return false;
    const auto rows = (*session)->Query("SELECT pg_catalog.pg_last_wal_receive_lsn()", {}, soon);
    return rows.ok() && rows->lsn(0, 0) >= control->CleanEnd();
  });
}

absl::Status PostgresEngine::StopClean(MonoTime deadline) {
  slots_.CutOffConsumers(deadline);
  DropSessions();
  const MonoTime clean_until =
      std::min(deadline - seconds(1), BootClock().Now() + guard_.Active().stop_timeout);
  const MonoTime until = std::max(clean_until, std::min(deadline, BootClock().Now() + milliseconds(200)));
  absl::Status stopped = shim_.Stop(std::min(until, BootClock().Now() + seconds(1))).status();
  bool archives = false;
  while (absl::IsDeadlineExceeded(stopped) && BootClock().Now() < until) {
    if (archives = OnlyArchives(until); archives) break;
    stopped = shim_.Stop(std::min(until, BootClock().Now() + milliseconds(300))).status();
  }
  if (stopped.ok() || absl::IsCancelled(stopped)) return stopped;
  Log(LogLevel::kWarn, "postgres",
      archives ? "shut down, but archive_command does not end: killing it"
               : "no clean shutdown in time: killing",
      {{"error", stopped}});
  return shim_.Kill(std::max(deadline, BootClock().Now() + seconds(2)));
}

absl::StatusOr<LogEnd> PostgresEngine::Stop(MonoTime deadline) {
  BeginOperation();
  board_.Say("stopping");
  const absl::Status status = StopClean(deadline);
  board_.Say("");
  MAINSTAY_RETURN_IF_ERROR(status);
  // The database is down, which is what was asked for: where its log ends may stay unknown.
  // Not until the deadline: a shim that ended with its
  // database does not come back, and a handover waits here.
  const auto end = wal_.EndOfStopped(BootClock().Now() + seconds(1));
  if (!end.ok())
    Log(LogLevel::kWarn, "postgres", "stopped; the end of its log is not known", {{"error", end.status()}});
  return end.ok() ? *end : LogEnd{wal_.last_offset(), wal_.last_timeline(), false};
}

absl::Status PostgresEngine::Kill(MonoTime deadline) {
  BeginOperation();
  DropSessions();
  const absl::Status killed = shim_.Kill(std::min(deadline, BootClock().Now() + kShimAlone));
  if (!absl::IsDeadlineExceeded(killed)) return killed;
  // A shim that stands still kills nothing, and who waits for it lets the database write on.
  AskToQuit(std::min(deadline, BootClock().Now() + milliseconds(500)));
  return shim_.Kill(deadline);
}

// The database's own superuser has its postmaster shut down at once, as `pg_ctl stop -m immediate` would: a
// program of the server signals it. There is no function for that, and the agent may be in another container.
// Only the shim can tell that it is done.
void PostgresEngine::AskToQuit(MonoTime deadline) {
  Connection session(&canceller_);
  absl::Status status =
      session.Connect(control_.Local(options_.superuser, options_.socket_dir, 1000), deadline);
  if (status.ok()) {
    Log(LogLevel::kError, "postgres", "the shim does not answer: the database is told to quit by itself");
    // (Its working directory is the data directory.)
    status = session
                 .Query("COPY (SELECT 1) TO PROGRAM 'read -r pid < postmaster.pid && kill -QUIT \"$pid\"'",
                        {}, deadline)
                 .status();
    if (absl::IsUnavailable(status)) return;  // it cut us off: done
  }
  if (!status.ok())
    Log(LogLevel::kWarn, "postgres", "the database could not be told to quit", {{"error", status}});
}

absl::Status PostgresEngine::Checkpoint(MonoTime deadline) {
  BeginOperation();
  return control_.Sql("CHECKPOINT", {}, deadline).status();
}

// ---- administrators ----

absl::Status PostgresEngine::Restart(MonoTime deadline) {
  BeginOperation();
  conf_.LoadRole();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  standing_.Notice(state);
  MAINSTAY_ASSIGN_OR_RETURN(const bool standby, control_.InRecovery(deadline));
  const RoleState before = conf_.role();
  MAINSTAY_RETURN_IF_ERROR(StopClean(deadline));
  if (standby) {
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(before));
    MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
    MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, StartAs(shim::StartKind::kStandby, 0, deadline));
    return WithDisks(WaitAccepting(options_.socket_dir, starts, deadline));
  }
  election::EngineRequest op;
  op.epoch = before.epoch;
  op.sync = before.names;
  op.peers = peers_.members;
  MAINSTAY_ASSIGN_OR_RETURN(op.memory, LoadPersistentState());
  return Reopen(op, deadline).status();
}

absl::Status PostgresEngine::WaitAccepting(const std::string& directory, uint32_t starts, MonoTime deadline) {
  Duration pause = milliseconds(1);
  MonoTime look = BootClock().Now() + milliseconds(50);
  absl::Status last;
  for (;;) {
    // Its own file first: a connection that is refused costs a process, and a line in the server's log.
    const std::string says = dir_.PostmasterStatus();
    last = says == "starting" || says == "stopping" ? absl::UnavailableError("the database is " + says)
                                                    : control_.ConnectIn(directory, deadline);
    if (last.ok()) guard_.Started();
    if (last.ok() || absl::IsCancelled(last)) return last;
    // Wrong passwords do not mend themselves by waiting.
    if (absl::IsUnauthenticated(last)) return last;
    const MonoTime now = BootClock().Now();
    if (now >= deadline)
      return absl::DeadlineExceededError(
          absl::StrCat("the database does not take connections yet: ", last.message()));
    if (now >= look) {
      look = now + milliseconds(50);
      board_.NoteProgress();  // a wait is no hang
      MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
      if (!state.running() || state.starts != starts) {
        return review_.StartEnded(deadline);
      }
    }
    if (absl::Status slept = canceller_.Sleep(pause, deadline); absl::IsCancelled(slept)) return slept;
    pause = std::min<Duration>(pause * 5 / 4, milliseconds(10));
  }
}

void PostgresEngine::DropSessions() {
  control_.Close();
  probe_.Close();
  login_.Close();
  background_.Close();
  accounts_.Stop();
  sync_.ForgetProof();
  wal_.ForgetEndOnDisk();
  settle_due_ = false;
  review_.ReadPendingSoon();
  next_login_ = MonoTime();
  login_verdict_ = election::Verdict::kOk;
}

}  // namespace mainstay::engine::postgres
