// How the postmaster is stopped: cleanly if it can be, and killed if it must be.
#include <algorithm>

#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/postmaster.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// A responsive shim kills within this time; after that the database is also asked to quit.
constexpr Duration kShimKillTimeout = milliseconds(300);

}  // namespace

// PostgreSQL's shutdown waits for archive_command. If a segment has already waited longer than stop_timeout,
// archiving will not finish in time either. All that matters then is that the standbys have all WAL.
bool Postmaster::WaitsOnlyForArchiver(MonoTime deadline) {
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
    return ReceivedBy(*peer, soon) >= control->CleanEnd();
  });
}

uint64_t Postmaster::ReceivedBy(const election::Member& standby, MonoTime deadline) {
  const auto session = leader_.Connect(standby, deadline);
  if (!session.ok()) return 0;
  const auto rows = (*session)->Query("SELECT pg_catalog.pg_last_wal_receive_lsn()", {}, deadline);
  return rows.ok() ? rows->lsn(0, 0) : 0;
}

// The shutdown ends when all standbys have the WAL, and a kill takes from them what they still lack. One standby
// that may become primary is enough. A WAL sender that cannot send holds up the shutdown checkpoint, so the end
// of the WAL may be unknown: a standby then counts once it is past `written` and gets no more.
// DeadlineExceeded: the server still runs.
absl::Status Postmaster::AwaitSuccessor(GracePeriod* grace, uint64_t written) {
  std::vector<election::Member> successors = peers_.members;
  std::erase_if(successors, [this](const election::Member& m) {
    return m.no_failover || std::none_of(peers_.standbys.begin(), peers_.standbys.end(),
                                         [&](const election::Standby& s) { return s.name == m.name; });
  });
  absl::Status stopped = absl::DeadlineExceededError("no standby has all of the WAL");
  for (uint64_t before = 0; absl::IsDeadlineExceeded(stopped) && !successors.empty() && grace->Lasts();) {
    const auto control = binaries_.ReadControlData(BootClock().Now() + seconds(1));
    if (control.ok() && control->clean_primary()) written = control->CleanEnd();
    uint64_t best = 0;
    for (const election::Member& m : successors)
      best = std::max(best, ReceivedBy(m, std::min(grace->end(), BootClock().Now() + seconds(1))));
    if (best >= written && best == std::exchange(before, best)) break;
    stopped = shim_.Stop(BootClock().Now() + milliseconds(500)).status();
  }
  return stopped;
}

uint64_t Postmaster::FlushedOr(uint64_t probed) {
  const auto rows =
      control_.Sql("SELECT pg_catalog.pg_current_wal_flush_lsn()", {}, BootClock().Now() + seconds(1));
  return rows.ok() ? rows->lsn(0, 0) : probed;
}

absl::Status Postmaster::AwaitCatchUp(GracePeriod* grace, uint64_t written, MonoTime until) {
  const auto all_lag = [&] {
    bool lags = false;
    for (const election::Member& m : peers_.members) {
      if (m.name == options_.member || m.no_failover) continue;
      const uint64_t received = ReceivedBy(m, BootClock().Now() + seconds(1));
      if (received >= written) return false;
      lags = lags || received != 0;
    }
    return lags;
  };
  while (grace->Lasts() && BootClock().Now() < grace->end() - guard_.Active().stop_timeout && all_lag())
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(100), until));
  return absl::OkStatus();
}

absl::Status Postmaster::StopClean(MonoTime deadline, bool awaits_storage, GracePeriod* grace,
                                   uint64_t written) {
  slots_.CutOffConsumers(deadline);
  drop_sessions_();
  const MonoTime clean_until =
      std::min(deadline - seconds(1), BootClock().Now() + guard_.Active().stop_timeout);
  const MonoTime until = std::max(clean_until, std::min(deadline, BootClock().Now() + milliseconds(200)));
  absl::Status stopped = shim_.Stop(std::min(until, BootClock().Now() + seconds(1))).status();
  bool archives = false;
  while (absl::IsDeadlineExceeded(stopped) && BootClock().Now() < until) {
    if (archives = WaitsOnlyForArchiver(until); archives) break;
    stopped = shim_.Stop(std::min(until, BootClock().Now() + milliseconds(300))).status();
  }
  // Killed processes would wait for the same volume before they end, and a crash recovery on it would follow.
  constexpr Duration kLongestSlowStop = std::chrono::minutes(2);
  // A member that is leaving still needs time for the kill, and to release the lock.
  const MonoTime limit =
      grace != nullptr && grace->began() ? grace->end() - seconds(5) : until + kLongestSlowStop;
  while (awaits_storage && absl::IsDeadlineExceeded(stopped) && !archives && board_.HasStorageBacklog() &&
         BootClock().Now() < limit) {
    board_.NoteProgress();
    stopped = shim_.Stop(BootClock().Now() + milliseconds(300)).status();
  }
  if (absl::IsDeadlineExceeded(stopped) && !archives && grace != nullptr)
    stopped = AwaitSuccessor(grace, written);
  if (stopped.ok() || absl::IsCancelled(stopped)) return stopped;
  Log(LogLevel::kWarn, "postgres",
      archives ? "shut down, but archive_command does not end: killing it"
               : "no clean shutdown in time: killing",
      {{"error", stopped}});
  return shim_.Kill(std::max(deadline, BootClock().Now() + seconds(2)));
}

absl::Status Postmaster::StopIfRunning(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return absl::OkStatus();
  return StopClean(deadline);
}

absl::Status Postmaster::StopIfHung(MonoTime deadline) {
  const MonoTime hung_at = BootClock().Now() + options_.hung_standby_timeout;
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
    if (!state.running() || StillStarting()) return absl::OkStatus();
    // After a timeout the next try takes a new session, so one stuck backend does not cost a restart.
    const absl::Status answer =
        control_.InRecovery(std::min(deadline, BootClock().Now() + options_.connect_timeout)).status();
    if (absl::IsCancelled(answer)) return answer;
    if (!GaveNoAnswer(answer)) return absl::OkStatus();  // the caller meets a refusal again
    if (BootClock().Now() >= hung_at) {
      Log(LogLevel::kError, "postgres", "the standby does not answer: restarting it", {{"error", answer}});
      return StopClean(deadline);
    }
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(50), deadline));
  }
}

absl::Status Postmaster::Kill(MonoTime deadline) {
  drop_sessions_();
  const absl::Status killed = shim_.Kill(std::min(deadline, BootClock().Now() + kShimKillTimeout));
  if (!absl::IsDeadlineExceeded(killed)) return killed;
  // A hung shim kills nothing, and waiting for it would let the database keep writing.
  AskToQuit(std::min(deadline, BootClock().Now() + milliseconds(500)));
  return shim_.Kill(deadline);
}

// Shuts the postmaster down like `pg_ctl stop -m immediate`: the superuser has the server run a program that
// signals it. There is no SQL function for that, and the agent may be in another container. Only the shim can
// confirm that the server has exited.
void Postmaster::AskToQuit(MonoTime deadline) {
  Connection session(&canceller_);
  absl::Status status =
      session.Connect(control_.Local(options_.superuser, options_.socket_dir, 1000), deadline);
  if (status.ok()) {
    Log(LogLevel::kError, "postgres", "the shim does not answer: stopping the database directly");
    // (Its working directory is the data directory.)
    status = session
                 .Query("COPY (SELECT 1) TO PROGRAM 'read -r pid < postmaster.pid && kill -QUIT \"$pid\"'",
                        {}, deadline)
                 .status();
    if (absl::IsUnavailable(status)) return;  // it cut us off: done
  }
  if (!status.ok())
    Log(LogLevel::kWarn, "postgres", "could not stop the database directly: check that it has stopped",
        {{"error", status}});
}

}  // namespace mainstay::engine::postgres
