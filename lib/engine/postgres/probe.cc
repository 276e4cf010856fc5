// What the database is and whether it proves its work: the reserved session writes (on a primary) or answers
// (on a standby), and now and then a new session shows that clients can still come in.
//
// Verdicts of one probe (how long a bad one must last is decided elsewhere): kOk, a proof now; kSaturated, a
// proof, but late or new sessions are refused or slow; kHung, processes run and there is no proof, or no new
// session got any answer for Options::login_patience.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/probe_columns.h"

namespace mainstay::engine::postgres {

using election::DbReport;
using election::DbState;
using election::Verdict;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// One statement, one commit: on a primary the transaction's commit is the
// proof (flushed locally: synchronous_commit=local), and what it writes
// keeps the stream of the standbys alive; wal_scan.cc recognises the message. Columns: ProbeColumn.
constexpr char kSelf[] =
    "SELECT r.standby, pg_catalog.current_setting('synchronous_standby_names'),"
    " CASE WHEN NOT r.standby THEN pg_catalog.pg_logical_emit_message(true, 'mainstay', '') END,"
    " CASE WHEN NOT r.standby THEN pg_catalog.pg_current_wal_flush_lsn() END,"
    " CASE WHEN NOT r.standby THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()) END,"
    " CASE WHEN r.standby THEN pg_catalog.pg_last_wal_receive_lsn() END,"
    " CASE WHEN r.standby THEN pg_catalog.pg_last_wal_replay_lsn() END,"
    " w.status, w.received_tli, w.conninfo,"
    " (pg_catalog.date_part('epoch', pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) "
    "w.last_msg_receipt_time)"
    " OPERATOR(pg_catalog.*) 1000::float8)::int8,"
    " pg_catalog.current_setting('mainstay.leader', true), pg_catalog.current_setting('mainstay.epoch', "
    "true),"
    " (pg_catalog.date_part('epoch', pg_catalog.pg_postmaster_start_time()) OPERATOR(pg_catalog.*) "
    "1000::float8)::int8,"
    " pg_catalog.current_setting('server_version'),"
    " CASE WHEN r.standby THEN (pg_catalog.date_part('epoch', pg_catalog.pg_last_xact_replay_timestamp())"
    " OPERATOR(pg_catalog.*) 1000::float8)::int8 END,"
    " CASE WHEN r.standby THEN pg_catalog.pg_is_wal_replay_paused() END"
    " FROM (SELECT pg_catalog.pg_is_in_recovery() AS standby OFFSET 0) r"
    " LEFT JOIN pg_catalog.pg_stat_wal_receiver w ON r.standby";

// The server says that its disk, its file system or its data fail: an answer, but the opposite of a proof
// that it writes.
bool IndicatesDamage(const std::string& state) {
  return state == "53100" || absl::StartsWith(state, "58") || absl::StartsWith(state, "XX");
}

// "15.20 (Debian 15.20-0+deb12u1)" -> "15.20"
std::string ShortVersion(const std::string& text) { return text.substr(0, text.find(' ')); }

}  // namespace

// Under a running database only an operation of ours changes what this tells, and each asks for a new look: a
// probe alone need not open and stat ten files a second.
void PostgresEngine::Identify(bool running, DbReport* report) {
  if (!running || report->at >= identity_until_) {
    identity_ = {};
    identity_.empty = dir_.Empty();
    if (!identity_.empty) {
      identity_.unopened = dir_.Unopened();
      identity_.nonce = dir_.Nonce();
      identity_.system_id = dir_.SystemId().value_or("");
    }
    identity_until_ = running ? report->at + seconds(10) : MonoTime();
    absl::Status usable;
    if (!running) usable = dir_.CheckData();
    if (!running && usable.ok()) usable = dir_.CheckRecovered();
    board_.SetDataProblem(std::string(usable.message()));
  }
  report->empty = identity_.empty;
  report->unopened = identity_.unopened;
  report->data_nonce = identity_.nonce;
  report->system_id = identity_.system_id;
}

void PostgresEngine::ProbeStopped(const shim::State& state, DbReport* report) {
  report->state = DbState::kStopped;
  if (state.last_exit.has_value() && state.last_exit->starts == state.starts &&
      state.last_exit->cause == shim::Cause::kUnasked) {
    report->state = DbState::kDead;
  }
  if (!report->empty) {
    report->offset = wal_.last_offset();
    report->timeline = wal_.last_timeline();
  }
  if (control_.connection().open() || probe_.open()) DropSessions();
}

// The reserved session's answer. `*late`: it belongs to an
// earlier probe's question, so the database is slow but alive.
absl::StatusOr<Rows> PostgresEngine::ProbeQuery(MonoTime deadline, bool* late) {
  // What else was asked last, and not answered in time, is
  // no answer to this: it would make a standby a primary.
  if (probe_.busy() && !self_asked_) {
    const absl::Status other = probe_.Await(deadline).status();
    if (probe_.busy()) return other;
  }
  *late = probe_.busy();
  if (!*late) {
    if (!probe_.open()) {
      MAINSTAY_RETURN_IF_ERROR(
          probe_.Connect(control_.Local(options_.agent_role, options_.socket_dir, 30'000), deadline));
    }
    MAINSTAY_RETURN_IF_ERROR(probe_.SendPrepared("mainstay_self", kSelf, {}, deadline));
  }
  auto rows = probe_.Await(deadline);
  self_asked_ = probe_.busy();
  return rows;
}

// A new session, begun by one probe and looked at by the next ones: its time-out is not the probe's.
Verdict PostgresEngine::ProbeLogin(MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  if (!login_.connecting()) {
    if (now < next_login_) return login_verdict_;
    next_login_ = now + options_.login_interval;
    if (!login_.Begin(control_.Local(options_.agent_role, options_.socket_dir, 1000)).ok())
      return login_verdict_ = Verdict::kSaturated;
  }
  const absl::Status status = login_.AwaitConnected(std::min(deadline, now + milliseconds(100)));
  const Duration took = BootClock().Now() - login_.busy_since();
  if (absl::IsCancelled(status)) return login_verdict_;
  if (absl::IsDeadlineExceeded(status)) {
    if (took > milliseconds(500))
      login_verdict_ = took > options_.login_patience ? Verdict::kHung : Verdict::kSaturated;
    return login_verdict_;
  }
  if (status.ok()) {
    login_verdict_ = took > milliseconds(500) ? Verdict::kSaturated : Verdict::kOk;
  } else {
    // Refused with a reason (no slots left, out of memory): it
    // lives. Refused without one: the queue is full, nobody accepts.
    if (SqlState(status).empty()) {
      login_verdict_ = login_verdict_ == Verdict::kHung ? Verdict::kHung : Verdict::kSaturated;
    } else {
      login_verdict_ = Verdict::kSaturated;
    }
  }
  login_.Close();
  return login_verdict_;
}

// No answer of the reserved session: is it starting, full, or hung?
void PostgresEngine::ClassifyFailure(const absl::Status& status, uint32_t starts, MonoTime deadline,
                                     DbReport* report) {
  const bool accepted = accepted_starts_ == starts;
  const std::string state = SqlState(status);
  report->state = accepted ? DbState::kRunning : DbState::kStarting;
  report->verdict = accepted ? Verdict::kHung : Verdict::kUnknown;
  if (absl::IsCancelled(status)) {
    report->verdict = Verdict::kUnknown;
    return;
  }
  if (state == "57P03") {  // starting up, or shutting down
    report->state = DbState::kStarting;
    report->verdict = Verdict::kUnknown;
    return;
  }
  if (state.empty() || IndicatesDamage(state)) return;
  // Refused with a reason (no slot is free, no such database or no right to it, a wrong password): it lives,
  // and that is no reason to fail over. The superuser's session proves the rest.
  report->state = DbState::kRunning;
  accepted_starts_ = starts;
  static LogLimiter limiter(seconds(30));
  if (uint64_t held = 0; state != "53300" && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kError, "postgres", "the agent's role is refused by the database", {{"error", status}});
  const auto rows = control_.Sql(kSelf, {}, deadline);
  const std::string second = SqlState(rows.status());
  if (rows.ok() || (!second.empty() && !IndicatesDamage(second))) report->verdict = Verdict::kSaturated;
  if (!rows.ok()) return;
  Details details;
  if (rows->truth(0, kIsStandby)) {
    ReadStandby(*rows, report, &details);
  } else {
    ReadPrimary(*rows, report, &details);
  }
}

void PostgresEngine::ProbeRunning(const shim::State& state, MonoTime deadline, DbReport* report) {
  conf_.LoadRole();
  bool late = false;
  const auto rows = ProbeQuery(deadline, &late);
  if (!rows.ok()) {
    report->offset = wal_.last_offset();
    report->timeline = wal_.last_timeline();
    report->writable = conf_.role().primary && accepted_starts_ == state.starts;
    KeepStandbys(report);
    ClassifyFailure(rows.status(), state.starts, deadline, report);
    if (report->verdict == Verdict::kSaturated) {
      KeepAccounts(*report, deadline);             // its own role may need it
      if (report->writable) CheckRisks(deadline);  // one that takes no more transactions tells why
    }
    return;
  }
  accepted_starts_ = state.starts;
  report->state = DbState::kRunning;
  report->verdict = late ? Verdict::kSaturated : Verdict::kOk;
  Details details;
  details.version = ShortVersion(rows->text(0, kVersion));
  details.start_unix_ms = rows->number(0, kStartedMs);
  if (rows->truth(0, kIsStandby)) {
    ReadStandby(*rows, report, &details);
    slots_.Copy(*report, details.replay_offset, deadline);
    details.restart_for = slots_.copies().WantsRestart();
    SendClientsAway(!report->streaming_from.empty(), deadline);
  } else {
    ReadPrimary(*rows, report, &details);
    ReadReplicas(deadline, report, &details);
    SettleAsPrimary(deadline);
    slots_.Disconnect();
    slots_.NameThoseWithoutCopies(deadline);
    former_primary_.Leads();
  }
  details.former_primary = options_.behind_services && former_primary_.active();
  review_.ReadPending(&probe_, deadline, &details);
  review_.CheckMinimums(&probe_, rows->truth(0, kIsStandby), &details, deadline);
  ReadTimelines(report->timeline, &details);
  wal_.Remember(std::max(report->offset, report->timeline == wal_.last_timeline() ? wal_.last_offset() : 0),
                report->timeline);
  const Verdict login = ProbeLogin(deadline);
  if (login == Verdict::kHung || (login == Verdict::kSaturated && report->verdict == Verdict::kOk))
    report->verdict = login;
  board_.SetDetails(std::move(details));
  sync_.Guard(rows->text(0, kSyncNames));
  if (!report->streaming_from.empty()) follower_.Streaming(deadline);
  KeepAccounts(*report, deadline);
  conf_.KeepSummaries(*report, deadline);
  CheckRisks(deadline);
}

DbReport PostgresEngine::Probe(MonoTime deadline) {
  ClearCancel();
  DbReport report;
  report.at = BootClock().Now();
  report.full = CheckDisksFull(report.at);
  KeepPasswords(report.at);
  const auto state = shim_status_.Ask(&shim_, deadline);
  if (!state.ok()) return report;
  standing_.Notice(*state);
  Identify(state->running(), &report);
  if (!state->running()) {
    ProbeStopped(*state, &report);
  } else {
    ProbeRunning(*state, deadline, &report);
  }
  return report;
}

}  // namespace mainstay::engine::postgres
