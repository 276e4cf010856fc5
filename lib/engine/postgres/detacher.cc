#include "lib/engine/postgres/detacher.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/backoff.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;

namespace {

constexpr char kReceivers[] =
    "SELECT (SELECT pg_catalog.count(*) FROM pg_catalog.pg_stat_wal_receiver)"
    " OPERATOR(pg_catalog.+) (SELECT pg_catalog.count(*) FROM pg_catalog.pg_stat_activity"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'walreceiver')";

constexpr char kAttached[] =
    "SELECT pg_catalog.current_setting('primary_conninfo') OPERATOR(pg_catalog.<>) ''"
    " OR EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver)";

// The startup process waits in RecoveryRetrieveRetryInterval only when no walreceiver runs (it stops one that
// does). It waits in RecoveryWalStream for a walreceiver that was requested but does not run yet.
constexpr char kStartupWaits[] =
    "SELECT wait_event FROM pg_catalog.pg_stat_activity WHERE backend_type OPERATOR(pg_catalog.=) 'startup'";

}  // namespace

Detacher::Detacher(const Instance& instance, ControlSession& control, ConfStore& conf,
                   ReplayUnblocker& unblocker)
    : options_(instance.options),
      canceller_(instance.canceller),
      control_(control),
      conf_(conf),
      unblocker_(unblocker) {}

absl::Status Detacher::MeetPostmaster(MonoTime deadline) {
  Connection fresh(&canceller_);
  for (;;) {
    const absl::Status met =
        fresh.ConnectOrResume(control_.Local(options_.superuser, options_.socket_dir, 1000),
                              std::min(deadline, BootClock().Now() + milliseconds(50)));
    // Any answer of the server will do, also "too many clients"; silence will not.
    if (met.ok() || !SqlState(met).empty()) return absl::OkStatus();
    if (!absl::IsDeadlineExceeded(met) || BootClock().Now() >= deadline) return met;
    MAINSTAY_RETURN_IF_ERROR(unblocker_.Poll(deadline));  // logins queue behind replay's wait for a catalog
  }
}

// Once the postmaster answers a connection made after the reload, it has signalled its children. The startup
// process confirms a pause only right after handling signals. So "paused" proves that it has read the new
// files.
absl::Status Detacher::ConfirmReread(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(MeetPostmaster(deadline));
  // An administrator's pause would be mistaken for the proof, and would keep a frozen standby from replaying.
  MAINSTAY_ASSIGN_OR_RETURN(const Rows paused,
                            control_.Sql("SELECT pg_catalog.pg_is_wal_replay_paused()", {}, deadline));
  if (paused.truth(0, 0))
    MAINSTAY_RETURN_IF_ERROR(control_.Sql("SELECT pg_catalog.pg_wal_replay_resume()", {}, deadline).status());
  if (!ReportsReplayPause(control_.connection().server_version() / 10000)) {
    // While paused, PostgreSQL 13 wakes once a second and on every signal.
    if (paused.truth(0, 0)) MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
    // It does not report whether a pause took effect, so wait for several rounds of the startup process's
    // loop.
    return canceller_.Sleep(milliseconds(350), deadline);
  }
  absl::Status status = control_.Sql("SELECT pg_catalog.pg_wal_replay_pause()", {}, deadline).status();
  Backoff backoff(std::chrono::microseconds(200), milliseconds(5));
  while (status.ok()) {
    const auto rows = control_.Sql("SELECT pg_catalog.pg_get_wal_replay_pause_state()", {}, deadline);
    status = rows.status();
    if (status.ok() && rows->text(0, 0) == "paused") break;
    if (status.ok()) status = unblocker_.Poll(deadline);
    if (status.ok()) status = canceller_.Sleep(backoff.NextDelay(), deadline);
  }
  // Never leave it paused: a frozen standby must be able to replay to its end.
  const absl::Status resumed = control_
                                   .Sql("SELECT pg_catalog.pg_wal_replay_resume()", {},
                                        std::max(deadline, BootClock().Now() + milliseconds(500)))
                                   .status();
  MAINSTAY_RETURN_IF_ERROR(status);
  return resumed;
}

absl::StatusOr<bool> Detacher::StillAttached(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kAttached, {}, deadline));
  return rows.truth(0, 0);
}

absl::Status Detacher::Detach(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(ConfirmReread(deadline));
  Backoff backoff(std::chrono::microseconds(300), milliseconds(3));
  int seen_quiet = 0;
  for (;;) {
    // Order matters: read the startup process's wait event first, then count the walreceivers.
    MAINSTAY_ASSIGN_OR_RETURN(const Rows waits, control_.Sql(kStartupWaits, {}, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Rows receivers, control_.Sql(kReceivers, {}, deadline));
    const std::string wait = waits.text(0, 0);
    const bool quiet = receivers.number(0, 0) == 0 && wait != "RecoveryWalStream";
    // While the startup process replays local WAL (no wait event, or a lock or I/O wait), it starts no
    // walreceiver. Two such observations in a row suffice.
    if (quiet && (wait == "RecoveryRetrieveRetryInterval" || ++seen_quiet >= 2)) return absl::OkStatus();
    if (!quiet) seen_quiet = 0;
    MAINSTAY_RETURN_IF_ERROR(unblocker_.Poll(deadline));
    absl::Status slept = canceller_.Sleep(backoff.NextDelay(), deadline);
    if (absl::IsDeadlineExceeded(slept)) {
      return absl::DeadlineExceededError(
          absl::StrCat("the stream did not end in time: ", receivers.number(0, 0),
                       " walreceiver, startup process in '", waits.text(0, 0), "'"));
    }
    MAINSTAY_RETURN_IF_ERROR(slept);
  }
}

}  // namespace mainstay::engine::postgres
