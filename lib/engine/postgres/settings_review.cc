#include "lib/engine/postgres/settings_review.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/standby_minimums.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr int kRounds = 8;  // the server reports unknown names, then bad values, then conflicts

// A parameter that only needs a restart is listed with an error as well.
constexpr char kRefused[] =
    "SELECT f.name, f.error, f.sourcefile, f.sourceline FROM pg_catalog.pg_file_settings f"
    " LEFT JOIN pg_catalog.pg_settings s ON pg_catalog.lower(s.name) OPERATOR(pg_catalog.=) "
    "pg_catalog.lower(f.name)"
    " WHERE f.error IS NOT NULL AND NOT COALESCE(s.pending_restart, false) LIMIT 50";
constexpr char kWaiting[] = "SELECT name FROM pg_catalog.pg_settings WHERE pending_restart";
// PostgreSQL 13 keeps the restore_command of the recovery that opened it; that has no effect.
constexpr char kPending[] =
    "SELECT name FROM pg_catalog.pg_settings WHERE pending_restart"
    " AND name OPERATOR(pg_catalog.<>) 'restore_command' LIMIT 50";
// The values in force, whether they come from mainstay.conf, and the defaults.
constexpr char kMinimums[] =
    "SELECT name, setting, COALESCE(sourcefile, '') OPERATOR(pg_catalog.~~) '%/mainstay.conf', boot_val"
    " FROM pg_catalog.pg_settings WHERE name OPERATOR(pg_catalog.=) ANY ('{max_connections,"
    "max_worker_processes,max_wal_senders,max_prepared_transactions,max_locks_per_transaction}')";
// For some wrong options, such as clientcert=1, the server only logs the error: the row just has no type.
constexpr char kRefusedHba[] =
    "SELECT line_number, COALESCE(error, 'an option is invalid; the server logs which')"
    " FROM pg_catalog.pg_hba_file_rules WHERE error IS NOT NULL OR type IS NULL ORDER BY 1 LIMIT 50";

// A statement that timed out or was cancelled occupies the connection, so the check waits for the next probe.
// That counts as a failed attempt, so that `status` shows a check that is skipped in every probe.
bool SkipIfBusy(const Connection& probe, const problem::Kind& unchecked, StatusBoard* board) {
  if (!probe.busy()) return false;
  board->Track(unchecked, absl::UnavailableError("an earlier query of the agent has not returned"));
  return true;
}

}  // namespace

SettingsReview::SettingsReview(const Instance& instance, SettingsGuard& guard, ControlSession& control,
                               ConfStore& conf)
    : options_(instance.options),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      guard_(guard),
      control_(control),
      conf_(conf) {}

absl::StatusOr<shim::ToolResult> SettingsReview::AskServer(const std::string& parameter, MonoTime deadline) {
  shim::ToolRequest request;
  request.tool = shim::Tool::kPostgresC;
  request.args = {"-D", dir_.path(), "-C", parameter};
  return shim_.RunTool(request, nullptr, std::min(deadline, BootClock().Now() + seconds(5)));
}

// The errors of `postgres -C` on the data directory; "" if the files are valid.
absl::StatusOr<std::string> SettingsReview::ParserErrors(const char* question, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult result, AskServer(question, deadline));
  if (result.ok()) return std::string();
  return result.err.empty() ? result.Describe() : result.err;
}

// Raises those of `least` that the server would not reach by itself. A needless line would cost a restart
// after the promotion, when it is removed; but without an answer it is the safe choice.
absl::Status SettingsReview::RaiseDefaults(const StandbyMinimums& least, MonoTime deadline) {
  StandbyMinimums all = conf_.minimums();
  for (const auto& [name, bound] : least) {
    const absl::StatusOr<shim::ToolResult> answer = AskServer(name, deadline);
    if (absl::IsCancelled(answer.status())) return answer.status();
    int64_t value = 0;
    if (!answer.ok() || !answer->ok() || !absl::SimpleAtoi(answer->out, &value) || value < bound)
      all[name] = bound;
  }
  if (all == conf_.minimums()) return absl::OkStatus();
  conf_.SetMinimums(std::move(all));
  return conf_.WriteFiles(dir_.path(), conf_.role());
}

// So that the first client and the first clone get TLS. Without an answer that is left to the first probe.
absl::Status SettingsReview::OfferCertificate(MonoTime deadline) {
  if (!conf_.certificate().NeedsLibrary()) return absl::OkStatus();
  const absl::StatusOr<shim::ToolResult> answer = AskServer("ssl_library", deadline);
  if (absl::IsCancelled(answer.status())) return answer.status();
  if (!answer.ok() || !answer->ok()) return absl::OkStatus();
  conf_.certificate().SetLibrary(answer->out);
  return conf_.WriteFiles(dir_.path(), conf_.role());
}

// Costs a start of `postgres -C` for each configuration that no server has run with, and one for a standby.
absl::Status SettingsReview::TrySettings(shim::StartKind kind, MonoTime deadline) {
  conf_.LoadRole();
  const RoleState role = conf_.role();
  const int major = dir_.Major().value_or(judged_by_);
  if (judged_by_ != 0 && judged_by_ != major) {
    guard_.MajorChanged();
    MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.path(), role));
  }
  judged_by_ = major;
  const bool held_up = kind == shim::StartKind::kStandby || role.recover;
  StandbyMinimums unset;
  if (held_up) {
    MAINSTAY_ASSIGN_OR_RETURN(ControlData control, binaries_.ReadControlData(deadline));
    unset = LeftToDefaults(conf_.ServerSettings(dir_.path()), control.minimums);
    for (const auto& [name, bound] : unset) control.minimums.erase(name);
    conf_.SetMinimums(std::move(control.minimums));
    wal_minimal_ = control.wal_minimal;
    MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.path(), role));
  }
  guard_.Starting();
  absl::Status asked;
  if (!guard_.validated()) {
    asked = AskParser(ParameterToQuery(), deadline);
    ReportProblems();
  }
  if (asked.ok()) asked = RaiseDefaults(unset, deadline);
  if (asked.ok() && kind != shim::StartKind::kIsolated) asked = OfferCertificate(deadline);
  held_ = held_up ? RaisedToMinimums(conf_.ServerSettings(dir_.path()), conf_.minimums()) : StandbyMinimums();
  restart_due_.clear();
  replay_waits_ = false;
  minimums_checked_ = MonoTime();
  return asked;
}

// Compares the standby minimums in force with the values that the server should have.
absl::Status SettingsReview::ReadMinimums(Connection* probe, bool standby, bool replay_paused,
                                          MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            probe->QueryPrepared("mainstay_minimums", kMinimums, {}, deadline));
  StandbyMinimums running, ours, defaults;
  for (int i = 0; i < rows.size(); ++i) {
    running[rows.text(i, 0)] = rows.number(i, 1);
    if (rows.truth(i, 2)) ours[rows.text(i, 0)] = rows.number(i, 1);
    defaults[rows.text(i, 0)] = rows.number(i, 3);
  }
  const StandbyMinimums configured = ConfiguredMinimums(conf_.ServerSettings(dir_.path()), defaults);
  if (!standby) {
    restart_due_ = PrimaryRestartDue(ours, configured, held_);
    replay_waits_ = false;
    return absl::OkStatus();
  }
  // Read the primary's values from pg_control only when they can matter.
  if (!replay_paused && PrimaryRestartDue(ours, configured, ours).empty()) {
    restart_due_.clear();
    replay_waits_ = false;
    return absl::OkStatus();
  }
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  replay_waits_ = BelowMinimums(running, control.minimums);
  restart_due_ = StandbyRestartDue(replay_waits_ ? running : ours, configured, control.minimums);
  return absl::OkStatus();
}

void SettingsReview::CheckMinimums(Connection* probe, bool standby, Details* details, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  const bool due = now - minimums_checked_ >= (details->replay_paused ? seconds(2) : seconds(15));
  if (due && !SkipIfBusy(*probe, problem::kRestartUnchecked, &board_)) {
    minimums_checked_ = now;
    const absl::Status read = ReadMinimums(probe, standby, details->replay_paused, deadline);
    board_.Track(problem::kRestartUnchecked, read);
    if (!read.ok() && !absl::IsCancelled(read))
      Log(LogLevel::kWarn, "postgres", "could not check whether this database needs another restart",
          {{"error", read}});
  }
  details->restart_due = restart_due_;
  details->replay_waits = replay_waits_;
  // The agent restarts for these by itself, so they are not listed as pending.
  auto& pending = details->pending_restart;
  pending.erase(std::remove_if(pending.begin(), pending.end(),
                               [&](const std::string& name) {
                                 return absl::StrContains(restart_due_, absl::StrCat(name, " = "));
                               }),
                pending.end());
}

const char* SettingsReview::ParameterToQuery() {
  return AnswersLikeAStart(binaries_.ConfMajor()) ? "shared_memory_size" : "port";
}

absl::Status SettingsReview::AskParser(const char* question, MonoTime deadline) {
  const RoleState role = conf_.role();
  for (int round = 0; round < kRounds; ++round) {
    const absl::StatusOr<std::string> words = ParserErrors(question, deadline);
    if (absl::IsCancelled(words.status())) return words.status();
    if (!words.ok()) break;  // the start will report any error
    if (words->empty()) {
      guard_.MarkValidated();
      break;
    }
    const auto conf = ReadFile(dir_.In(kConfName), kMaxConfBytes);
    if (!guard_.Refuse(*words, conf.value_or("")) && !guard_.StartFailed(*words)) break;
    MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.path(), role));
  }
  return absl::OkStatus();
}

// The database ended while it was starting.
absl::Status SettingsReview::StartEnded(MonoTime deadline) {
  const absl::StatusOr<std::string> words =
      ParserErrors(ParameterToQuery(), std::max(deadline, BootClock().Now() + seconds(1)));
  std::string why = words.value_or("");
  if (why.empty() && options_.last_error) {  // the log line may not have arrived yet
    canceller_.Sleep(milliseconds(100), BootClock().Now() + milliseconds(200)).IgnoreError();
    why = options_.last_error();
  }
  // A removed library, or a parameter of another major version, prevents a start even with the last working
  // settings, so drop it. Other missing files, above all certificates, come back, so their settings stay.
  const bool gone = absl::StrContains(why, "unrecognized configuration parameter") ||
                    absl::StrContains(why, "could not access file") ||
                    absl::StrContains(why, "could not load library");
  const auto conf = ReadFile(dir_.In(kConfName), kMaxConfBytes);
  if (guard_.StartFailed(why.empty() ? "its log says why" : why) ||
      (gone && guard_.Refuse(why, conf.value_or(""))))
    ReportProblems();
  if (why.empty()) return absl::InternalError("the database ended while it was starting: its log says why");
  return absl::InternalError(
      absl::StrCat("the database ended while it was starting: ", guard_.Summarize(why)));
}

void SettingsReview::ReportProblems() const {
  for (const std::string& problem : guard_.Problems()) Log(LogLevel::kError, "postgres", problem);
}

// Writes the files and has the server parse them without applying them. False: a setting was refused, so the
// active settings have changed.
absl::StatusOr<bool> SettingsReview::ServerAccepts(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(conf_.role()));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows refused, control_.Sql(kRefused, {}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows hba, control_.Sql(kRefusedHba, {}, deadline));
  const Settings before = guard_.Active();
  for (int i = 0; i < refused.size(); ++i) {
    if (absl::EndsWith(refused.text(i, 2), kConfName)) {
      guard_.RefuseParameter(refused.text(i, 0), refused.text(i, 1));
    } else {  // not Mainstay's file
      Log(LogLevel::kWarn, "postgres", "the database refuses a line of a file that Mainstay does not write",
          {{"file", refused.text(i, 2)}, {"line", refused.number(i, 3)}, {"error", refused.text(i, 1)}});
    }
  }
  if (hba.size() > 0) {
    const auto text = ReadFile(dir_.In("pg_hba.conf"), kMaxConfBytes);
    const std::vector<std::string> lines = absl::StrSplit(text.value_or(""), '\n');
    for (int i = 0; i < hba.size(); ++i) {
      const auto number = static_cast<size_t>(std::max<int64_t>(hba.number(i, 0), 1));
      guard_.RefuseHba(number <= lines.size() ? lines[number - 1] : "", hba.text(i, 1));
    }
  }
  const Settings after = guard_.Active();
  return after.parameters == before.parameters && after.hba == before.hba;
}

absl::Status SettingsReview::ReviewSettings(MonoTime deadline) {
  bool taken = false;
  judged_by_ = dir_.Major().value_or(judged_by_);
  guard_.TryHbaAgain();
  if (!guard_.validated()) {  // the parser's errors are clearer than pg_file_settings'
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(conf_.role()));
    MAINSTAY_RETURN_IF_ERROR(AskParser("port", deadline));
  }
  for (int round = 0; round < kRounds && !taken; ++round) {
    MAINSTAY_ASSIGN_OR_RETURN(taken, ServerAccepts(deadline));
  }
  MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
  next_pending_ = MonoTime();
  // pending_restart is set only once the session has read the new files.
  MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(20), deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kWaiting, {}, deadline));
  std::vector<std::string> pending;
  for (int i = 0; i < rows.size(); ++i) pending.push_back(rows.text(i, 0));
  return guard_.Ran(pending);
}

absl::Status SettingsReview::Apply(MonoTime deadline) {
  if (dir_.Empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return conf_.SetRole(conf_.role());
  const absl::Status reviewed = ReviewSettings(deadline);
  if (!reviewed.ok() && !absl::IsCancelled(reviewed)) {
    // Reload anyway: the old settings may be why the server does not answer.
    MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
  }
  MAINSTAY_RETURN_IF_ERROR(reviewed);
  const std::vector<std::string> problems = guard_.Problems();
  if (problems.empty()) return absl::OkStatus();
  ReportProblems();
  return absl::InvalidArgumentError(absl::StrCat(absl::StrJoin(problems, "; "), ". All others are in force"));
}

// Reviews the settings after the agent adopted a running database, or after a start that omitted some of
// them.
void SettingsReview::ReviewIfDue(const election::DbReport& report, MonoTime deadline) {
  // The review may write files, and a restarted agent renews the lock only after its first probe.
  if (next_review_.is_past()) next_review_ = BootClock().Now() + milliseconds(500);
  if (!guard_.ran() && report.state == election::DbState::kRunning &&
      report.verdict == election::Verdict::kOk && BootClock().Now() >= next_review_) {
    next_review_ = BootClock().Now() + std::chrono::seconds(10);
    absl::Status reviewed = conf_.KeepCertificate(deadline);  // hostssl lines are refused while ssl is off
    if (reviewed.ok()) reviewed = ReviewSettings(deadline);
    board_.Track(problem::kSettingsUnchecked, reviewed);
    if (!reviewed.ok())
      Log(LogLevel::kWarn, "postgres", "could not check the configuration with the database",
          {{"error", reviewed}});
    ReportProblems();
  }
}

void SettingsReview::ReadPending(Connection* probe, MonoTime deadline, Details* details) {
  const MonoTime now = BootClock().Now();
  if (now < next_pending_ || SkipIfBusy(*probe, problem::kPendingUnchecked, &board_)) {
    details->pending_restart = board_.PendingRestart();
    return;
  }
  next_pending_ = now + seconds(15);
  const auto rows = probe->QueryPrepared("mainstay_pending", kPending, {}, deadline);
  board_.Track(problem::kPendingUnchecked, rows.status());
  if (!rows.ok()) details->pending_restart = board_.PendingRestart();
  for (int i = 0; rows.ok() && i < rows->size(); ++i) details->pending_restart.push_back(rows->text(i, 0));
}

}  // namespace mainstay::engine::postgres
