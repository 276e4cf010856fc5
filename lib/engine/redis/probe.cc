// The health probe of Redis: its role, its position, and whether it accepts writes. One round trip on the
// reserved connection sends INFO, reads the replication user and deletes a key that never exists. That DEL
// passes every check that a client's write does (READONLY, MISCONF, NOREPLICAS, a busy script) and changes
// nothing.
//
// Verdicts of one probe (lib/health decides how long a bad one must last):
// - kOk: the server answered and, if it is the primary, accepted the write.
// - kSaturated: it is alive but refuses writes or clients for now (a long command, a full disk, too few
//   replicas, maxclients). No failover: it has the newest data.
// - kHung: it runs but shows no sign of life (silence.cc).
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
using std::chrono::seconds;

namespace {

constexpr size_t kMaxCertificate = 256 * 1024;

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
  silent_ = false;
  if (!std::exchange(silent_since_, MonoTime()).is_past()) {
    const std::lock_guard<std::mutex> guard(mutex_);
    details_.problems.clear();  // why it did not answer
  }
  last_ = *report;
  lost_writes_.Ended(UnixMillis());
}

DataAssessment RedisEngine::AssessSaved(const Info& info) const {
  const bool same = IsKnownProcess(info);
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
  const bool ours = IsKnownProcess(info) && data_.following == 0;
  if (!ours) return;
  if (!upstream_.has_value()) upstream_ = "";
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

// Sets the server's role in `report`, and returns the details of a server that has loaded its data.
Details RedisEngine::ReadRole(const Info& info, const std::vector<Reply>& replies, MonoTime deadline,
                              DbReport* report) {
  const Reply& written = replies[2];
  Details details = Describe(info, written);
  if (info.replication->role == Role::kPrimary) {
    ReadPrimary(info, written, report, &details);
    KeepMarks(info, deadline);
    former_primary_.OnPrimary();
  } else {
    ReadReplica(info, replies[1], report);
    lost_writes_.Ended(UnixMillis());
    SendClientsAway(info, written, deadline);
  }
  details.former_primary = options_.behind_services && former_primary_.active();
  if (symptoms_.out_of_connections()) report->verdict = election::Verdict::kSaturated;
  report->full = CannotSave(info.persistence.value_or(PersistenceFacts{}));
  if (save_failure_.Observe(report->writable && written.ErrorCode() == "MISCONF", BootClock().Now()))
    FindSuccessor(*report, deadline);
  return details;
}

void RedisEngine::ProbeRunning(const shim::State& state, MonoTime deadline, DbReport* report) {
  const absl::StatusOr<std::vector<Reply>> replies = ProbeReplies(state, deadline, report);
  if (!replies.ok()) return;
  accepted_starts_ = state.starts;
  report->state = DbState::kRunning;
  absl::StatusOr<Info> info = ParseInfo((*replies)[0].text);
  if (!info.ok() || !info->replication.has_value()) {
    const absl::string_view why = info.ok() ? "INFO tells no role" : info.status().message();
    return ReportNoAnswer(info.status(), absl::StrCat("Redis cannot be checked: ", why), state, report);
  }
  // While loading, the server reports itself as a primary at offset 0.
  if (info->persistence.value_or(PersistenceFacts{}).loading) {
    report->state = DbState::kStarting;
    report->rolled_back = !report->empty && !data_.unopened;
    // If the known process is loading, this is a full resync, whose data the AOF does not have yet.
    DataState next = data_;
    next.aof_age = AofAge::kOutdated;
    if (IsKnownProcess(*info)) Keep(next);
    return;
  }
  static LogLimiter limiter(seconds(30));
  const absl::Status limited = KeepMaxmemory(&*info, deadline);
  if (uint64_t held = 0; !limited.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "maxmemory could not be set", {{"error", limited}});
  Details details = ReadRole(*info, *replies, deadline, report);
  Identify(report);
  const DataAssessment assessment = Assess(*info);
  report->empty = assessment.empty;
  report->rolled_back = assessment.rolled_back;
  report->term = report->writable ? 0 : assessment.term;
  report->offset = assessment.position;
  KeepAof(*info, deadline);
  // A new process's offset does not show how far its loaded data reach, so keep the recorded position.
  if (!report->empty && IsKnownProcess(*info)) KeepFloor(*info);
  if (report->empty) {  // the data belong to no cluster any more
    report->system_id.clear();
    report->data_nonce.clear();
  }
  // Disarm a fence left over from a past term of this server. One that somebody else demoted is still in its
  // term, and an aborted FAILOVER opens it again.
  if (!report->writable && !IsDiverted(*info->replication) && state.armed.has_value() &&
      state.armed->epoch <= data_.epoch)
    static_cast<void>(shim_.Disarm(state.armed->epoch, deadline));
  last_ = *report;
  // Also for a server that refuses writes: the remedy may be in the settings.
  KeepSettings(deadline);
  Upkeep(*info, state, deadline);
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
  const auto add = [&out](const std::vector<std::string>& problems) {
    for (const std::string& problem : problems)
      if (!problem.empty()) out.problems.push_back(problem);
  };
  const ReplicationFacts& r = *info.replication;
  const MemoryFacts memory = info.memory.value_or(MemoryFacts{});
  add(symptoms_.Observe(info, std::max<size_t>(Peers().size(), 1) - 1, BootClock().Now()));
  add({LimitProblem(Budget(), memory), BacklogProblem(r.backlog_size, memory.max)});
  add(drift_problems_);
  if (IsDiverted(r))
    add({absl::StrCat("REPLICAOF or FAILOVER has made this server a replica of ", r.primary_host, ":",
                      r.primary_port,
                      ". Mainstay undoes that; to change the primary, run `mainstay switchover`")});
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
  }
  return report;
}

}  // namespace mainstay::engine::redis
