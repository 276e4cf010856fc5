// What a primary keeps in order beside the probes: the roles and databases of the configuration, Mainstay's
// own roles and rights, and the database that its sessions need.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/passwords.h"
#include "lib/engine/postgres/scram.h"
#include "lib/engine/postgres/traits.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;

namespace {

constexpr Duration kLookAtSummaries = std::chrono::seconds(15);
constexpr Duration kSummarizeAgain = std::chrono::hours(6);

// Position 0: it has not begun.
constexpr char kUnsummarized[] =
    "SELECT CASE WHEN summarized_lsn OPERATOR(pg_catalog.=) '0/0' THEN 0 ELSE pg_catalog.pg_wal_lsn_diff("
    "CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_receive_lsn()"
    " ELSE pg_catalog.pg_current_wal_flush_lsn() END, summarized_lsn)::int8 END"
    " FROM pg_catalog.pg_get_wal_summarizer_state()";

}  // namespace

absl::Status PostgresEngine::KeepOwnAccess(MonoTime deadline) {
  const auto run = [&](const char* sql, const std::vector<std::string>& parameters) {
    return control_.connection().Query(sql, parameters, deadline);
  };
  const auto verify = [&](const std::string& role, const std::string& password) {
    return MakeVerifier(control_.connection().raw(), role, password);
  };
  return own_access_.Keep(run, verify, BootClock().Now());
}

// Each member its own copy; the primary then gives the roles these passwords (OwnAccess).
void PostgresEngine::KeepPasswords(MonoTime now) {
  if (now < next_passwords_) return;
  next_passwords_ = now + std::chrono::seconds(5);
  const absl::StatusOr<bool> changed = RefreshPasswords(options_);
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; !changed.ok() && limiter.Allow(now, &held)) {
    Log(LogLevel::kError, "postgres", "the passwords of Mainstay's own roles could not be copied",
        {{"from", options_.password_source}, {"error", changed.status()}});
  }
  board_.SetPasswordProblem(changed.ok() ? ""
                                         : absl::StrCat(changed.status().message(),
                                                        ". Until it is corrected the former passwords stay"));
  if (changed.ok() && *changed)
    Log(LogLevel::kInfo, "postgres", "the passwords of Mainstay's own roles have changed",
        {{"from", options_.password_source}});
}

// Off every path that anybody waits for: a few milliseconds
// with each good probe, while there is something to do.
void PostgresEngine::KeepAccounts(const election::DbReport& report, MonoTime deadline) {
  if (!report.writable || !role_.primary) {
    accounts_.Stop();
  } else if (report.verdict == election::Verdict::kOk) {
    accounts_.Step(std::min(deadline, BootClock().Now() + milliseconds(30)));
  }
  if (report.writable) control_.ReturnHome();
  if (report.writable && role_.primary && report.verdict != election::Verdict::kHung &&
      own_access_.Due(BootClock().Now())) {
    absl::Status kept = control_.Connect(deadline);
    if (kept.ok() && !control_.away_from_home()) kept = KeepOwnAccess(deadline);
    const bool interrupted = absl::IsCancelled(kept) || absl::IsDeadlineExceeded(kept);
    if (interrupted) own_access_.Soon();  // each statement that was done counts
    static LogLimiter limiter(std::chrono::seconds(30));
    if (uint64_t held = 0; !kept.ok() && !interrupted && limiter.Allow(BootClock().Now(), &held))
      Log(LogLevel::kError, "postgres", "Mainstay's own roles could not be checked", {{"error", kept}});
  }
  // An agent that came beside a running database, or a start that went without a part of the configuration.
  if (!guard_.ran() && report.state == election::DbState::kRunning &&
      report.verdict == election::Verdict::kOk && BootClock().Now() >= next_review_) {
    next_review_ = BootClock().Now() + std::chrono::seconds(10);
    const absl::Status reviewed = ReviewSettings(deadline);
    if (!reviewed.ok())
      Log(LogLevel::kWarn, "postgres", "the database could not be asked about its configuration",
          {{"error", reviewed}});
    TellProblems();
  }
  board_.SetAccountProblem(accounts_.problem());
}

absl::StatusOr<uint64_t> PostgresEngine::Unsummarized(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kUnsummarized, {}, deadline));
  return static_cast<uint64_t>(std::max<int64_t>(rows.null(0, 0) ? 0 : rows.number(0, 0), 0));
}

// The server keeps all WAL that is not summarized, whatever the caps say: one that does not get on with it would
// fill the disk. Backups can do without.
void PostgresEngine::KeepSummaries(const election::DbReport& report, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  if (options_.incremental_for == Duration::zero() || report.state != election::DbState::kRunning ||
      report.verdict != election::Verdict::kOk || now < next_summaries_ ||
      !HasIncrementalBackups(binaries_.ConfMajor()))
    return;
  next_summaries_ = now + kLookAtSummaries;
  if (summarize_) {
    const absl::StatusOr<uint64_t> behind = Unsummarized(deadline);
    if (!behind.ok() || *behind <= guard_.Active().slot_wal_cap_bytes) return;
    next_summaries_ = now + kSummarizeAgain;
    Log(LogLevel::kError, "postgres",
        "the server keeps more WAL than postgresql.slot_wal_cap because it does not summarize it: "
        "summarize_wal is "
        "off for 6 hours, and base backups are full ones",
        {{"bytes", *behind}});
  }
  summarize_ = !summarize_;
  absl::Status set = SetRole(role_);
  if (set.ok()) set = ReloadConf(deadline);
  if (set.ok()) return;
  summarize_ = !summarize_;
  next_summaries_ = now + kLookAtSummaries;
  Log(LogLevel::kWarn, "postgres", "summarize_wal could not be set; it is tried again", {{"error", set}});
}

}  // namespace mainstay::engine::postgres
