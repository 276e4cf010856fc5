#include "lib/engine/postgres/sync_set.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/sql/site_text.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr char kSenders[] =
    "SELECT pid, application_name, COALESCE(sync_priority, 0) FROM pg_catalog.pg_stat_replication LIMIT 200";

}  // namespace

SyncSet::SyncSet(const Instance& instance, ControlSession& control, ConfStore& conf, WalPosition& wal)
    : options_(instance.options),
      canceller_(instance.canceller),
      board_(instance.board),
      control_(control),
      conf_(conf),
      wal_(wal) {}

absl::Status SyncSet::AwaitWalsenders(const std::vector<std::string>& names, MonoTime deadline) {
  const MonoTime began = BootClock().Now();
  const MonoTime patience = began + (deadline - began) / 2;
  Backoff backoff(std::chrono::microseconds(300), milliseconds(4));
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kSenders, {}, deadline));
    std::string waiting;
    for (int i = 0; i < rows.size(); ++i) {
      const auto it = std::find(names.begin(), names.end(), rows.text(i, 1));
      const int64_t priority = rows.number(i, 2);
      // Priority 0 releases no commit, and the walsender's next reload gives it the barrier or something
      // later. 2 or more is this barrier or an earlier one. 1 is the old names.
      const bool read = priority != 1;
      if (read) continue;
      absl::StrAppend(&waiting, waiting.empty() ? "" : ", ", rows.text(i, 1));
      // Terminate the walsenders of removed standbys at once, and those that do not reload (stuck sending to
      // a dead peer) after a while. Standbys reconnect.
      const bool dropped = it == names.end();
      if (dropped || BootClock().Now() > patience) {
        MAINSTAY_RETURN_IF_ERROR(
            control_.Sql("SELECT pg_catalog.pg_terminate_backend($1::int4)", {rows.text(i, 0)}, deadline)
                .status());
      }
    }
    if (waiting.empty()) return absl::OkStatus();
    absl::Status slept = canceller_.Sleep(backoff.NextDelay(), deadline);
    if (absl::IsDeadlineExceeded(slept)) {
      return absl::DeadlineExceededError(
          absl::StrCat("walsenders have not loaded the new synchronous_standby_names: ", waiting));
    }
    MAINSTAY_RETURN_IF_ERROR(slept);
  }
}

// A commit under the barrier that waits is the proof that all commits wait.
absl::Status SyncSet::AwaitSentinel(Connection* sentinel, MonoTime deadline) {
  Backoff backoff(std::chrono::microseconds(300), milliseconds(4));
  const std::string pid = std::to_string(sentinel->backend_pid());
  for (;;) {
    if (!sentinel->busy()) {
      MAINSTAY_RETURN_IF_ERROR(
          sentinel->Send("SELECT pg_catalog.pg_logical_emit_message(true, 'mainstay', 'settle')", {}));
    }
    MAINSTAY_ASSIGN_OR_RETURN(
        const Rows rows,
        control_.Sql("SELECT COALESCE(wait_event, '') FROM pg_catalog.pg_stat_activity WHERE "
                     "pid OPERATOR(pg_catalog.=) $1::int4",
                     {pid}, deadline));
    if (rows.text(0, 0) == "SyncRep") return absl::OkStatus();
    // If it commits without waiting, the checkpointer has not reloaded yet (it does not during a fast
    // checkpoint): try again.
    if (const auto done = sentinel->Await(BootClock().Now() + backoff.NextDelay());
        !done.ok() && !absl::IsDeadlineExceeded(done.status())) {
      return done.status();
    }
    if (BootClock().Now() >= deadline) {
      return absl::DeadlineExceededError(
          "commits do not wait for standbys yet: the checkpointer is busy with a checkpoint");
    }
  }
}

absl::StatusOr<LogEnd> SyncSet::Apply(const election::EngineRequest& op, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string value, SyncNamesValue(op.sync, op.peers, op.epoch));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names, StandbyNames(op.sync, op.peers, op.epoch));
  RoleState role;
  role.primary = true;
  role.epoch = op.epoch;
  role.names = op.sync;
  role.site = SiteText(op.site);
  role.sync = value;
  Position at;
  absl::Status status;
  // The time of the agent's own writes is not taken from the server's.
  const auto on_disk = [&deadline](const auto& write) {
    const MonoTime began = BootClock().Now();
    absl::Status written = write();
    deadline = deadline + (BootClock().Now() - began);
    return written;
  };
  // All commits wait under the barrier, so the file that lifts it is written first.
  MAINSTAY_RETURN_IF_ERROR(
      on_disk([&] { return value.empty() ? conf_.SetRole(role) : conf_.StageRole(role); }));
  if (!value.empty()) {
    RoleState barrier = role;
    barrier.sync = BarrierValue(names);
    const bool need_sentinel = !waits_proven_;
    Connection sentinel(&canceller_);
    ConnectOptions options = control_.Local(options_.superuser, options_.socket_dir, 10'000);
    for (auto& [key, text] : options) {
      if (key == "options") absl::StrAppend(&text, " -c synchronous_commit=on");
    }
    status = [&]() -> absl::Status {
      if (need_sentinel) MAINSTAY_RETURN_IF_ERROR(sentinel.Connect(options, deadline));
      MAINSTAY_RETURN_IF_ERROR(on_disk([&] { return conf_.SetRole(barrier); }));
      MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
      MAINSTAY_RETURN_IF_ERROR(conf_.AwaitSetting("synchronous_standby_names", barrier.sync, deadline));
      MAINSTAY_RETURN_IF_ERROR(AwaitWalsenders(names, deadline));
      if (need_sentinel) MAINSTAY_RETURN_IF_ERROR(AwaitSentinel(&sentinel, deadline));
      waits_proven_ = true;
      MAINSTAY_ASSIGN_OR_RETURN(at, wal_.OfPrimary(deadline));
      return absl::OkStatus();
    }();
    // Lift the barrier even if the proof failed: the caller knows that both the old and the new names are safe
    // now.
    MAINSTAY_RETURN_IF_ERROR(conf_.CommitStagedRole());
  }
  const MonoTime soon = std::max(deadline, BootClock().Now() + milliseconds(300));
  MAINSTAY_RETURN_IF_ERROR(conf_.Reload(soon));
  MAINSTAY_RETURN_IF_ERROR(conf_.AwaitSetting("synchronous_standby_names", value, soon));
  if (!value.empty()) status.Update(conf_.SyncRole());
  MAINSTAY_RETURN_IF_ERROR(status);
  if (value.empty()) {
    waits_proven_ = false;
    MAINSTAY_ASSIGN_OR_RETURN(at, wal_.OfPrimary(deadline));
  }
  wal_.Remember(at.offset, at.timeline);
  return LogEnd{at.offset, at.timeline, false};
}

// ALTER SYSTEM can override the election's value. Rewriting the files removes the override, and a reload
// applies them.
void SyncSet::Guard(const std::string& sync_in_force) {
  conf_.LoadRole();
  if (!conf_.role_known() || sync_in_force == conf_.role().sync)
    return board_.Track(problem::kSyncNotInForce, absl::OkStatus());
  board_.Track(problem::kSyncNotInForce,
               absl::FailedPreconditionError(absl::StrCat("it is '", sync_in_force, "'")));
  static LogLimiter limiter(seconds(10));
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held)) {
    Log(LogLevel::kError, "postgres",
        "synchronous_standby_names is not what the election set: setting it again",
        {{"found", sync_in_force}});
  }
  absl::Status status = conf_.SetRole(conf_.role());
  if (status.ok()) status = conf_.Reload(BootClock().Now() + milliseconds(200));
  if (!status.ok())
    Log(LogLevel::kWarn, "postgres", "could not restore synchronous_standby_names", {{"error", status}});
}

}  // namespace mainstay::engine::postgres
