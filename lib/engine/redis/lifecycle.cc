// Start, stop, reload, restart and reinit of a Redis server.
#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr int kStarts = 8;

}  // namespace

// The parser has validated the parameters, but a missing module or certificate, or ACL rules that only
// another version accepts, can still make the server exit at startup. It is then started without them; status
// names them.
absl::Status RedisEngine::Start(MonoTime deadline) {
  guard_.MarkUnvalidated();  // the server may be another version now
  absl::Status started;
  for (int tries = 0; tries < kStarts; ++tries) {
    MAINSTAY_RETURN_IF_ERROR(settings_.Validate(deadline));
    started = StartOnce(tries == 0, deadline);
    if (!absl::IsInternal(started) || server_.answered()) break;
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
    if (!EndedByItself(state)) break;
    MAINSTAY_RETURN_IF_ERROR(position_.CheckWriter(settings_.program_version()));
    if (options_.last_error)  // give its last log lines time to arrive
      MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(100), deadline));
    const std::string error_text = options_.last_error ? options_.last_error() : "";
    if (!error_text.empty())
      started = absl::InternalError(
          absl::StrCat(options_.program, " exited during startup: ", guard_.Redact(error_text)));
    if (tries == 0) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const bool refused, settings_.RefuseUnknownNames(error_text, deadline));
    if (!refused && !guard_.StartFailed(error_text.empty() ? "its log says why" : error_text)) break;
  }
  MAINSTAY_RETURN_IF_ERROR(started);
  tls_.EnsureChecked(deadline).IgnoreError();     // the next probe tries again
  link_.PresetTransport(deadline).IgnoreError();  // likewise
  upkeep_.ReviewSoon();
  upkeep_.ReviewIfDue(deadline);
  return absl::OkStatus();
}

absl::Status RedisEngine::StartOnce(bool with_users, MonoTime deadline) {
  absl::StatusOr<Info> ready = Launch(with_users, /*for_replay=*/true, deadline);
  // Only a start tells whether the server knows the lines for a replay: its parser leaves them to the modules.
  if (absl::IsInternal(ready.status()) && !server_.answered() && settings_.ConfIsForReplay()) {
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
    if (EndedByItself(state)) ready = Launch(with_users, /*for_replay=*/false, deadline);
  }
  MAINSTAY_RETURN_IF_ERROR(ready.status());
  position_.OnLoaded(*ready);
  MAINSTAY_RETURN_IF_ERROR(settings_.EndReplay(deadline));
  settings_.KeepAof(*ready, deadline);
  return absl::OkStatus();
}

absl::StatusOr<Info> RedisEngine::Launch(bool with_users, bool for_replay, MonoTime deadline) {
  ports_.Forget();
  MAINSTAY_RETURN_IF_ERROR(PrepareFiles(with_users, for_replay));
  session_.OnStart();
  link_.OnStart();
  tls_port_.OnStart();
  tls_.Invalidate();
  users_.OnStart();
  upkeep_.OnStart();
  prober_.OnStart();
  settings_.OnStart();
  MAINSTAY_RETURN_IF_ERROR(server_.Launch(deadline));
  settings_.OnLaunched();
  const MonoTime until = std::min(deadline, BootClock().Now() + guard_.Active().start_timeout);
  return server_.Ready(until);
}

// Unless `with_users`, the clients' users are created later, on the running server.
absl::Status RedisEngine::PrepareFiles(bool with_users, bool for_replay) {
  const DiskContent saved = position_.InspectFiles();
  const SavedFile file = saved.choice.file;
  MAINSTAY_RETURN_IF_ERROR(position_.PrepareLoad(saved));
  Settings settings = guard_.Active();
  if (!tls_port_.KeepFallback(settings.parameters).ok())  // TlsCheck reports it
    settings.parameters = tls_port_.WithFallback(settings.parameters);
  const bool aof = file == SavedFile::kAof || (file == SavedFile::kNone && WantsAof(settings));
  const std::string aof_name = saved.aof.state == FileState::kMissing ? "" : saved.aof.name;
  const std::set<std::string> unknown = guard_.Unknown();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf,
                            BuildConf({&options_, &settings, aof ? "yes" : "no", aof_name, &unknown}));
  MAINSTAY_RETURN_IF_ERROR(users_.PrepareFile(with_users, aof, settings_.program_version()));
  const std::string replay = for_replay && file == SavedFile::kAof ? settings_.ConfForReplay() : "";
  // Clients may still be routed to a member that was the primary until its server ended.
  std::string closed;
  const bool led = data_.epoch != 0 && data_.following == 0 && !board_.Alone();
  // Only a start with an open TLS port proves new TLS parameters, and Redis 6.2.0 cannot open a port later.
  if (led && !guard_.HasUnprovenTls() && settings_.program_version().text != "6.2.0") {
    MAINSTAY_ASSIGN_OR_RETURN(closed, ports_.StartClosed(settings.parameters));
  }
  return AtomicWriteFile(ConfPath(options_), conf + closed + replay, {.mode = 0600});
}

absl::Status RedisEngine::EnsureStarted(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  fence_guard_.Notice(state);
  if (!state.running()) return Start(deadline);
  const absl::StatusOr<Info> ready = server_.Ready(deadline);
  if (ready.ok()) upkeep_.ReviewIfDue(deadline);
  if (ready.ok()) return absl::OkStatus();
  // The previous process was still shutting down (perhaps saving), which is not a failed start.
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State now, shim_.GetState(deadline));
  return now.running() ? ready.status() : Start(deadline);
}

// Fences the server without killing it: it can acknowledge no more writes, and its data stay in memory.
absl::Status RedisEngine::CloseToClients(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(link_.Detach(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline, "replication"));
  if (!info.replication.has_value() || info.replication->role != Role::kReplica)
    return absl::InternalError(options_.program + " says that it is not a replica after REPLICAOF");
  MAINSTAY_RETURN_IF_ERROR(
      server_.Ask({"CONFIG", "SET", "replica-serve-stale-data", "no"}, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(server_.Ask({"CLIENT", "UNPAUSE"}, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(users_.KeepReplicationUser(0, deadline));
  MAINSTAY_RETURN_IF_ERROR(source_.Release(deadline));
  MAINSTAY_RETURN_IF_ERROR(clients_.CutAll(deadline));
  // If the shim does not answer, its deadline stays; at worst it kills a server that no longer writes.
  if (const absl::Status disarmed = server_.Disarm(data_.epoch, deadline); !disarmed.ok())
    Log(LogLevel::kWarn, "redis",
        "the shim's deadline from a past term could not be cancelled: it may kill this replica",
        {{"error", disarmed}});
  return absl::OkStatus();
}

absl::StatusOr<LogEnd> RedisEngine::Stop(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return LogEnd{data_.floor, 0, false};
  // A server that computes gets half of the time to end its command: only a handover is sure to lose nothing.
  const MonoTime began = BootClock().Now();
  const bool computes = (state.flags & shim::wire::kComputing) != 0;
  const Duration timeout = std::max<Duration>(seconds(4), computes ? (deadline - began) / 2 : Duration());
  const absl::StatusOr<Info> info = server_.FetchInfoKillingScripts(std::min(deadline, began + timeout));
  const MonoTime soon = std::min(deadline, BootClock().Now() + seconds(4));
  const bool primary = info.ok() && info->replication.has_value() &&
                       info->replication->role == Role::kPrimary &&
                       !info->persistence.value_or(PersistenceFacts{}).loading;
  if (primary || (info.ok() && users_.LeadsStandbys())) {
    absl::StatusOr<LogEnd> end = primary ? HandOver(soon) : HandOverStandbys(soon);
    if (end.ok() || absl::IsCancelled(end.status())) return end;
    deadline += std::max(BootClock().Now() - soon, Duration::zero());  // it has waited for a replica
    Log(LogLevel::kWarn, "redis", "no clean handover: ending the process", {{"error", end.status()}});
  }
  // Stop the process too: `mainstay fence` requires that it is gone.
  if (info.ok() && info->replication.has_value()) position_.NoteStop(*info);
  board_.SetActivity("stopping");
  const absl::Status stopped = server_.Stop(deadline);
  board_.SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(stopped);
  return LogEnd{data_.floor, 0, false};
}

absl::Status RedisEngine::Kill(MonoTime deadline) {
  BeginOperation();
  // Demote the server before calling the shim: a hung shim kills nothing, and the server would keep accepting
  // writes while we wait for it.
  absl::Status fenced = LoadData(deadline);
  if (fenced.ok()) fenced = CloseToClients(std::min(deadline, BootClock().Now() + milliseconds(300)));
  if (fenced.ok()) return fenced;
  if (!absl::IsUnavailable(fenced))
    Log(LogLevel::kWarn, "redis", "the server still accepts writes: killing it", {{"error", fenced}});
  server_.Disconnect();
  return shim_.Kill(deadline);
}

absl::Status RedisEngine::Reload(MonoTime deadline) {
  BeginOperation();
  guard_.Take();
  upkeep_.OnReload();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return settings_.Validate(deadline);
  if (const absl::Status answers = session_.CheckAnswers(deadline); !answers.ok())
    return absl::UnavailableError(absl::StrCat(answers.message(), ". The settings take effect when it does"));
  ports_.Open(deadline).IgnoreError();  // the settings may change them; the probe reports a failure
  MAINSTAY_RETURN_IF_ERROR(upkeep_.Review(deadline));
  const std::vector<std::string> problems = board_.Refused();
  if (problems.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(absl::StrJoin(problems, "; "), ". All others are in force"));
}

absl::Status RedisEngine::Restart(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_RETURN_IF_ERROR(session_.CheckAnswers(deadline));
  if (users_.LeadsStandbys())
    return absl::FailedPreconditionError(
        "this member is the standby leader: switch over first, then restart it");
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline));
  if (info.replication.has_value() && info.replication->role == Role::kPrimary)
    return absl::FailedPreconditionError(absl::StrCat(
        "this member is the primary, and its data are in memory: ",
        board_.Alone()
            ? "add a second member and switch over first, or restart this one's container, which keeps them "
              "only if `save` or `appendonly` is on"
            : "switch over first, then restart it"));
  ports_.AwaitHold(deadline);  // a new process listens at once
  MAINSTAY_RETURN_IF_ERROR(server_.Stop(deadline));
  MAINSTAY_RETURN_IF_ERROR(Start(deadline));
  const std::optional<Target> target = link_.Leader();
  if (!target.has_value()) return absl::OkStatus();
  absl::StatusOr<Info> theirs;
  MAINSTAY_RETURN_IF_ERROR(peers_.AwaitPrimary(*target, deadline, &theirs));
  MAINSTAY_RETURN_IF_ERROR(KeepUnreplicated(*target, theirs, deadline));
  MAINSTAY_RETURN_IF_ERROR(Attach(*target, deadline));
  return link_.AwaitSync(*target, true, deadline);
}

absl::Status RedisEngine::Reinit(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline, "replication"));
    if (info.replication.has_value() && info.replication->role == Role::kPrimary)
      return absl::FailedPreconditionError("this member is the primary: switch over first, then reinit it");
    if (users_.LeadsStandbys())
      return absl::FailedPreconditionError(
          "this member is the standby leader: switch over first, then reinit it");
  }
  if (data_.prior) {  // no new cluster may be bootstrapped from these data
    if (state.running()) MAINSTAY_RETURN_IF_ERROR(server_.Stop(deadline));
    MAINSTAY_RETURN_IF_ERROR(dir_.PutPriorAside());
    return dir_.Save(DataState{});
  }
  dir_.ForgetDamaged();
  DataState next = data_;
  next.reinit = true;
  MAINSTAY_RETURN_IF_ERROR(dir_.Save(next));
  return server_.Stop(deadline);
}

}  // namespace mainstay::engine::redis
