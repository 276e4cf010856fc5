// The health probe of Redis: its role, its position, and whether it accepts writes. One round trip on the
// reserved connection sends INFO, reads the replication user and deletes a key that never exists. That DEL
// passes every check that a client's write does (READONLY, MISCONF, NOREPLICAS, a busy script) and changes
// nothing.
//
// Verdicts of one probe (lib/health decides how long a bad one must last):
// - kOk: the server answered and, if it is the primary, accepted the write.
// - kSaturated: it answers but refuses writes for now (a running script, a full disk, too few replicas).
//   No failover: it has the newest data, and another member would most likely fare no better.
// - kHung: it runs but does not answer.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {

using election::DbReport;
using election::DbState;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr size_t kMaxCertificate = 256 * 1024;
constexpr char kPaused[] = "CLIENT PAUSE is blocking clients: run CLIENT UNPAUSE, or wait for its timeout";
constexpr char kBusy[] = "long-running commands are blocking clients: see the server's slow log";

}  // namespace

void RedisEngine::Identify(DbReport* report) const {
  const DataState& data = damaged_.has_value() ? *damaged_ : data_;
  report->empty = data.cluster_id.empty() || data.reinit;
  if (report->empty) return;
  report->unopened = data.unopened;
  report->prior_history = PriorHistory();
  report->data_nonce = data.nonce;
  report->system_id = data.cluster_id;
}

// The in-memory data died with the process, and the files may lack acknowledged writes.
void RedisEngine::ProbeStopped(const shim::State& state, DbReport* report) {
  report->state = DbState::kStopped;
  if (state.last_exit.has_value() && state.last_exit->starts == state.starts &&
      state.last_exit->cause == shim::Cause::kUnasked) {
    report->state = DbState::kDead;
  }
  if (!report->empty) {
    report->rolled_back = !data_.unopened;
    report->offset = InspectFiles().reach.position;
  }
  control_.Close();
  probe_.Close();
  last_ = *report;
  lost_writes_.Ended(UnixMillis());
}

DataAssessment RedisEngine::AssessSaved(const Info& info) const {
  const bool same = info.server.has_value() && info.server->run_id == data_.run_id;
  return AssessData(data_, info, same ? 0 : GrownSince(data_.aof, options_.data_dir));
}

DataAssessment RedisEngine::Assess(const Info& info) const {
  DataAssessment v = AssessSaved(info);
  if (info.server.has_value() && !frozen_run_.empty() && info.server->run_id == frozen_run_)
    v.rolled_back = false;  // the election compared this process's data as they are
  // Only a freeze can determine the position of damaged files that were moved aside.
  if (v.empty && damaged_.has_value())
    v = DataAssessment{.empty = false, .rolled_back = true, .term = 1, .position = 1};
  return v;
}

void RedisEngine::ReportNoAnswer(const absl::Status& status, const shim::State& state, DbReport* report) {
  const bool accepted = accepted_starts_ == state.starts;
  report->state = accepted ? DbState::kRunning : DbState::kStarting;
  report->verdict =
      accepted && !absl::IsCancelled(status) ? election::Verdict::kHung : election::Verdict::kUnknown;
  if (absl::IsUnauthenticated(status)) {
    // The server is alive, but our ACL user was changed. Log an error, but do not fail over.
    report->state = DbState::kRunning;
    report->verdict = election::Verdict::kSaturated;
    static LogLimiter limiter(seconds(30));
    if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
      Log(LogLevel::kError, "redis",
          "the agent cannot log in to Redis: undo the change to the ACL user mainstay-agent or its password "
          "file",
          {{"error", status}});
  }
  // The last report on this process stays valid until it answers again.
  if (!accepted) {
    report->rolled_back = !report->empty && !data_.unopened;
    return;
  }
  report->writable = last_.writable;
  report->offset = last_.offset;
  report->standbys = last_.standbys;
  report->rolled_back = last_.rolled_back;
  report->empty = last_.empty;
}

void RedisEngine::ReadPrimary(const Info& info, const Reply& written, DbReport* report, Details* details) {
  report->writable = true;
  report->verdict = election::Verdict::kOk;
  if (written.is_error()) {
    report->verdict = election::Verdict::kSaturated;
    static LogLimiter limiter(seconds(30));
    if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
      Log(LogLevel::kWarn, "redis", "the primary refuses writes", {{"answer", written.text}});
  }
  for (const ReplicaFacts& r : info.replication->replicas) {
    Details::Replica seen;
    seen.name = NameOf(r.ip, r.port);
    seen.state = r.state;
    seen.sent = seen.flushed = seen.replayed = ToPosition(r.offset);
    if (!seen.name.empty()) report->standbys.push_back({seen.name, r.online(), seen.flushed});
    replicas_had_ = std::max(replicas_had_, seen.flushed);
    if (seen.name.empty()) seen.name = absl::StrCat(r.ip, ":", r.port);
    details->replicas.push_back(std::move(seen));
  }
  // The agent that promoted this server may have died before it saved the new replication id.
  const bool ours = info.server.has_value() && info.server->run_id == data_.run_id && data_.following == 0;
  if (!ours) return;
  handed_over_ = false;
  lost_writes_.Saw(data_.epoch, info.replication->replid, data_.run_id,
                   {UnixMillis(), info.replication->offset,
                    info.persistence.value_or(PersistenceFacts{}).changes_since_save});
  if (const absl::Status kept = Commit(info, nullptr); !kept.ok())
    Log(LogLevel::kWarn, "redis", "the data state could not be saved: check the data volume",
        {{"error", kept}});
}

void RedisEngine::ReadReplica(const Info& info, const Reply& user, DbReport* report) {
  const ReplicationFacts& r = *info.replication;
  report->verdict = election::Verdict::kOk;
  if (!r.link_up || r.syncing || user.items.size() != 2) return;
  // The replication user gives the epoch of the link itself, whatever the data state says by now.
  const auto as = ParseReplicationUser(user.items[1].text);
  const auto leader = ParseHostPort(data_.leader_address);
  if (!as.has_value() || as->cluster_id != data_.cluster_id || as->epoch != data_.following ||
      !leader.has_value() || leader->host != r.primary_host || leader->port != r.primary_port)
    return;
  report->streaming_from = data_.leader;
  report->streaming_epoch = as->epoch;
  report->stream_at = BootClock().Now() - seconds(std::max<int64_t>(r.last_io_seconds, 0));
  if (const absl::Status kept = Commit(info, nullptr); !kept.ok())
    Log(LogLevel::kWarn, "redis", "the data state could not be saved: check the data volume",
        {{"error", kept}});
}

// No failover: the server has the newest data and will accept writes again by itself.
void RedisEngine::ReportBlockedClients(const char* why, DbReport* report) {
  report->verdict = election::Verdict::kSaturated;
  static LogLimiter limiter(seconds(30));
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "Redis is blocking its clients", {{"remedy", why}});
  const std::lock_guard<std::mutex> guard(mutex_);
  details_.problems = {why};
}

// Keeps the connection after a timeout: a server busy with long commands answers a new connection only after
// three rounds of them, an open one after at most two. Sets `late` if the replies to an earlier probe arrive
// now.
absl::StatusOr<std::vector<Reply>> RedisEngine::AskProbe(MonoTime deadline, bool* late) {
  const bool fresh = !probe_.open();
  if (fresh) {
    MAINSTAY_ASSIGN_OR_RETURN(Endpoint own, Own());
    const Command login = {"AUTH", std::exchange(own.user, ""), own.password};
    MAINSTAY_RETURN_IF_ERROR(probe_.Connect(own, deadline));
    MAINSTAY_RETURN_IF_ERROR(probe_.Send({login}, deadline));
  }
  if (probe_.owed() > 0) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> before, probe_.Receive(deadline));
    for (const Reply& reply : before) {
      const absl::Status status = ToStatus(reply);
      if (!absl::IsUnauthenticated(status)) continue;
      probe_.Close();
      return status;
    }
    *late = !fresh;
  }
  MAINSTAY_RETURN_IF_ERROR(
      probe_.Send({{"INFO"}, {"CONFIG", "GET", "masteruser"}, {"DEL", kProbeKey}}, deadline));
  return probe_.Receive(deadline);
}

// Returns the probe's replies. If there are none, fills `report` with what is known anyway.
absl::StatusOr<std::vector<Reply>> RedisEngine::ProbeReplies(const shim::State& state, MonoTime deadline,
                                                             DbReport* report) {
  // Detects CLIENT PAUSE: it blocks every known command, but an unknown one is refused at once.
  Connection other(&canceller_);
  if (silent_ && other.Connect({options_.socket, "", 0, "", ""}, deadline).ok())
    static_cast<void>(other.Send({{"mainstay"}}, deadline));
  bool late = false;
  const absl::StatusOr<std::vector<Reply>> replies = AskProbe(deadline, &late);
  silent_ = !replies.ok();
  if (silent_) {
    ReportNoAnswer(replies.status(), state, report);
    const bool hung = report->verdict == election::Verdict::kHung;
    if (hung && late) {
      ReportBlockedClients(kBusy, report);
    } else if (hung && other.owed() > 0 && other.Receive(BootClock().Now()).ok()) {
      ReportBlockedClients(kPaused, report);
    }
  }
  return replies;
}

void RedisEngine::ProbeRunning(const shim::State& state, MonoTime deadline, DbReport* report) {
  const absl::StatusOr<std::vector<Reply>> replies = ProbeReplies(state, deadline, report);
  if (!replies.ok()) return;
  accepted_starts_ = state.starts;
  report->state = DbState::kRunning;
  const Reply& told = (*replies)[0];
  const absl::StatusOr<Info> info = told.is_error() ? ToStatus(told) : ParseInfo(told.text);
  if (!info.ok() || !info->replication.has_value()) {
    // The server answers, but refuses INFO: a script or function is running (BUSY).
    ReportNoAnswer(info.status(), state, report);
    report->verdict = election::Verdict::kSaturated;
    return;
  }
  // While loading, the server reports itself as a primary at offset 0.
  if (info->persistence.value_or(PersistenceFacts{}).loading) {
    report->state = DbState::kStarting;
    report->rolled_back = !report->empty && !data_.unopened;
    // If the known process is loading, this is a full resync, whose data the AOF does not have yet.
    DataState next = data_;
    next.aof_age = AofAge::kOutdated;
    if (info->server.has_value() && info->server->run_id == data_.run_id) Keep(next);
    return;
  }
  Details details = Describe(*info, (*replies)[2]);
  if (info->replication->role == Role::kPrimary) {
    ReadPrimary(*info, (*replies)[2], report, &details);
    KeepMarks(*info, deadline);
    former_primary_.OnPrimary();
  } else {
    ReadReplica(*info, (*replies)[1], report);
    lost_writes_.Ended(UnixMillis());
    SendClientsAway(*info, deadline);
  }
  details.former_primary = options_.behind_services && former_primary_.active();
  Identify(report);
  const DataAssessment assessment = Assess(*info);
  report->empty = assessment.empty;
  report->rolled_back = assessment.rolled_back;
  report->term = report->writable ? 0 : assessment.term;
  report->offset = assessment.position;
  KeepAof(*info, deadline);
  // A new process's offset does not show how far its loaded data reach, so keep the recorded position.
  if (!report->empty && info->server.has_value() && info->server->run_id == data_.run_id) KeepFloor(*info);
  if (report->empty) {  // the data belong to no cluster any more
    report->system_id.clear();
    report->data_nonce.clear();
  }
  // Disarm a fence left over from a past term of this server.
  if (!report->writable && state.armed.has_value() && state.armed->epoch <= data_.epoch)
    static_cast<void>(shim_.Disarm(state.armed->epoch, deadline));
  last_ = *report;
  const int64_t started = UnixMillis() - info->server.value_or(ServerFacts{}).uptime * 1000;
  const std::lock_guard<std::mutex> guard(mutex_);
  // Uptime comes in whole seconds; keep the start time from jittering between probes.
  const bool same = std::abs(started - details_.start_unix_ms) < 2000;
  details.start_unix_ms = same ? details_.start_unix_ms : started;
  details_ = std::move(details);
}

// Returns the server's TLS certificate, if the agent can read that file too.
std::string RedisEngine::ServerCertificate() {
  const MonoTime now = BootClock().Now();
  if (now < next_certificate_) return certificate_;
  next_certificate_ = now + seconds(30);
  const Settings settings = ActiveSettings();
  const auto file = settings.parameters.find("tls-cert-file");
  certificate_ =
      file == settings.parameters.end() ? "" : ReadFile(file->second, kMaxCertificate).value_or("");
  return certificate_;
}

// The details that `mainstay status` shows, for any role. `written`: the reply to the probe's write.
Details RedisEngine::Describe(const Info& info, const Reply& written) {
  Details out;
  out.version = info.server.value_or(ServerFacts{}).version;
  out.replay_offset = ToPosition(info.replication->offset);
  const bool refused = info.replication->role == Role::kPrimary && written.is_error();
  out.problems = DataProblems(info.persistence.value_or(PersistenceFacts{}), refused ? written.text : "");
  out.server_certificate = ServerCertificate();
  return out;
}

DbReport RedisEngine::Probe(MonoTime deadline) {
  BeginOperation();
  DbReport report;
  report.at = BootClock().Now();
  if (const absl::Status held = LoadDataState(); !held.ok()) {
    Log(LogLevel::kError, "redis", "cannot determine which data this member has", {{"error", held}});
    return report;
  }
  NoteClosed();
  const auto state = shim_status_.Ask(&shim_, deadline);
  if (!state.ok()) return report;
  fence_guard_.Notice(*state);
  SeePriorData(state->running());
  SeeOldFolders();
  Identify(&report);
  if (!state->running()) {
    ProbeStopped(*state, &report);
  } else {
    ProbeRunning(*state, deadline, &report);
    if (report.state == DbState::kRunning && report.verdict == election::Verdict::kOk) KeepSettings(deadline);
  }
  return report;
}

}  // namespace mainstay::engine::redis
