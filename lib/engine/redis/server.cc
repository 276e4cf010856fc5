// The local Redis server: commands, start, and fencing.
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr int kStarts = 8;
constexpr char kNoPrimary[] = "127.0.0.1:1";  // what a closed server follows

}  // namespace

absl::StatusOr<Endpoint> RedisEngine::Own() const {
  MAINSTAY_ASSIGN_OR_RETURN(std::string password, LoadPassword(AgentPasswordPath(options_)));
  return Endpoint{options_.socket, "", 0, kAgentUser, std::move(password)};
}

absl::Status RedisEngine::Control(MonoTime deadline) {
  if (control_.open()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Endpoint own, Own());
  const absl::Status connected =
      control_.Connect(own, std::min(deadline, BootClock().Now() + options_.connect_timeout));
  if (!IsOutOfConnections(connected) || !probe_.open() || probe_.owed() > 0) return connected;
  control_.Swap(&probe_);  // a server that cannot be demoted would have to be killed
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Reply>> RedisEngine::AskAll(const std::vector<Command>& commands,
                                                       MonoTime deadline) {
  const bool kept = control_.open();
  MAINSTAY_RETURN_IF_ERROR(Control(deadline));
  absl::StatusOr<std::vector<Reply>> replies = control_.CallAll(commands, deadline);
  // A connection to an earlier process fails at first use: retry. All commands sent here are idempotent.
  if (kept && absl::IsUnavailable(replies.status())) {
    MAINSTAY_RETURN_IF_ERROR(Control(deadline));
    replies = control_.CallAll(commands, deadline);
  }
  return replies;
}

absl::StatusOr<Reply> RedisEngine::Ask(const Command& command, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<Reply> replies, AskAll({command}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(replies[0]));
  return std::move(replies[0]);
}

absl::StatusOr<Info> RedisEngine::FetchInfo(MonoTime deadline, const char* section) {
  Command command = {"INFO"};
  if (section != nullptr) command.emplace_back(section);
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, Ask(command, deadline));
  absl::StatusOr<Info> info = ParseInfo(reply.text);
  if (info.ok() && info->server.has_value())
    running_ = ParseVersion(info->server->valkey, info->server->version);
  return info;
}

absl::StatusOr<Info> RedisEngine::Ready(MonoTime deadline) {
  for (;;) {
    absl::StatusOr<Info> info = FetchInfo(deadline);
    if (info.ok() && info->persistence.has_value() && info->replication.has_value() &&
        !info->persistence->loading)
      return info;
    // Unavailable is retried, because the server listens only a moment after its start. Other errors are
    // final.
    if (!info.ok() && !absl::IsUnavailable(info.status())) return info.status();
    answered_ = answered_ || info.ok();
    if (info.ok()) {
      const PersistenceFacts facts = info->persistence.value_or(PersistenceFacts{});
      SetActivity(absl::StrCat("loading: ", facts.loading_loaded, " of ", facts.loading_total, " bytes"));
    }
    const absl::Status slept = canceller_.Sleep(milliseconds(info.ok() ? 50 : 10), deadline);
    if (!slept.ok()) {
      SetActivity("");
      return info.ok() ? slept : info.status();
    }
    MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
    if (!state.running()) {
      SetActivity("");
      return absl::InternalError(options_.program + " exited during startup; its log says why");
    }
  }
}

// The parser has validated the parameters, but a missing module or certificate, or ACL rules that only
// another version accepts, can still make the server exit at startup. It is then started without them; status
// names them.
absl::Status RedisEngine::Start(MonoTime deadline) {
  guard_.MarkUnvalidated();  // the server may be another version now
  absl::Status started;
  for (int tries = 0; tries < kStarts; ++tries) {
    MAINSTAY_RETURN_IF_ERROR(TrySettings(deadline));
    started = StartOnce(tries == 0, deadline);
    if (!absl::IsInternal(started) || answered_) break;
    MAINSTAY_RETURN_IF_ERROR(CheckWriter());
    if (options_.last_error)  // give its last log lines time to arrive
      MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(100), deadline));
    const std::string words = options_.last_error ? options_.last_error() : "";
    if (!words.empty())
      started = absl::InternalError(
          absl::StrCat(options_.program, " exited during startup: ", guard_.Redact(words)));
    if (tries > 0 && !guard_.StartFailed(words.empty() ? "its log says why" : words)) break;
  }
  MAINSTAY_RETURN_IF_ERROR(started);
  next_review_ = MonoTime();
  KeepSettings(deadline);
  return absl::OkStatus();
}

absl::Status RedisEngine::StartOnce(bool with_users, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(PrepareFiles(InspectFiles(), with_users));
  answered_ = reviewed_ = silent_ = false;
  upstream_ = kNoPrimary;
  link_password_.clear();
  own_users_.reset();
  user_drift_.Reset();
  drift_problems_.clear();
  maxmemory_chosen_.reset();
  symptoms_ = Symptoms();
  last_.writable = false;
  control_.Close();
  probe_.Close();
  MAINSTAY_RETURN_IF_ERROR(shim_.Start(shim::StartKind::kStandby, 0, deadline).status());
  in_force_ = ActiveSettings().parameters;
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    pending_restart_.clear();
  }
  const MonoTime until = std::min(deadline, BootClock().Now() + ActiveSettings().start_timeout);
  const absl::StatusOr<Info> ready = Ready(until);
  SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(ready.status());
  // The cluster's own AOF was loaded and ends without keys (FLUSHALL), so no data are missing.
  if (data_.loaded == SavedFile::kAof && mark_.has_value() && ready->keys.value_or(0) == 0) {
    DataState next = data_;
    next.keys = false;
    Keep(next);
  }
  KeepAof(*ready, deadline);
  return absl::OkStatus();
}

// Restores the configured appendonly: the server starts with whichever value loads the newest file. Runs at
// each probe, because the agent may die before setting it, or the server may refuse it for now.
void RedisEngine::KeepAof(const Info& info, MonoTime deadline) {
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  const ReplicationFacts replication = info.replication.value_or(ReplicationFacts{});
  const bool wanted = WantsAof(ActiveSettings());
  // Redis turns the AOF off during a full resync, and back on by itself.
  if (!info.persistence.has_value() || facts.aof == wanted || facts.loading || replication.syncing) return;
  const absl::Status set = SetParameter("appendonly", wanted ? "yes" : "no", deadline);
  static LogLimiter limiter(seconds(30));
  if (uint64_t held = 0; !set.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "appendonly differs from the configuration",
        {{"wanted", wanted}, {"error", set}});
}

absl::Status RedisEngine::EnsureStarted(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  fence_guard_.Notice(state);
  if (!state.running()) return Start(deadline);
  const absl::StatusOr<Info> ready = Ready(deadline);
  SetActivity("");
  if (ready.ok()) KeepSettings(deadline);
  if (ready.ok()) return absl::OkStatus();
  // The previous process was still shutting down (perhaps saving), which is not a failed start.
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State now, shim_.GetState(deadline));
  return now.running() ? ready.status() : Start(deadline);
}

// Makes the server a replica without a primary, so it refuses writes. It keeps its replication id and offset,
// which allows a partial resync later.
absl::Status RedisEngine::Detach(MonoTime deadline) {
  std::vector<Command> commands = {{"REPLICAOF", "127.0.0.1", "1"}};
  // Pipelined, so that no replica can log in between the two commands.
  if (CutsItsReplicas(running_))
    commands.push_back({"ACL", "DELUSER", FormatReplicationUser({data_.cluster_id, data_.epoch})});
  upstream_.reset();
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, AskAll(commands, deadline));
  absl::Status detached = ToStatus(replies[0]);
  if (absl::StrContains(detached.message(), "failing over")) {
    // A FAILOVER command from another client is in progress. Aborting it opens the server, hence the pipeline.
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> again,
                              AskAll({{"FAILOVER", "ABORT"}, commands[0]}, deadline));
    detached = ToStatus(again[1]);
  }
  MAINSTAY_RETURN_IF_ERROR(detached);
  upstream_ = kNoPrimary;
  own_users_.reset();
  last_.writable = false;
  last_.standbys.clear();
  return absl::OkStatus();
}

// Keeps only the replication user of `epoch`. Deleting the others disconnects replicas of earlier terms.
absl::Status RedisEngine::KeepReplicationUser(election::Epoch epoch, MonoTime deadline) {
  const std::string keep = epoch == 0 ? "" : FormatReplicationUser({data_.cluster_id, epoch});
  own_users_.reset();
  MAINSTAY_ASSIGN_OR_RETURN(const Reply users, Ask({"ACL", "USERS"}, deadline));
  Command gone = {"ACL", "DELUSER"};
  for (const Reply& user : users.items)
    if (absl::StartsWith(user.text, kReplicationPrefix) && user.text != keep) gone.push_back(user.text);
  if (gone.size() > 2) MAINSTAY_RETURN_IF_ERROR(Ask(gone, deadline).status());
  if (keep.empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  AclRules rules = ReplicationRules(password);
  MAINSTAY_ASSIGN_OR_RETURN(std::string sync, SyncRule(deadline));
  rules.push_back(std::move(sync));
  return SetOwnUser(keep, rules, deadline);
}

// A replica whose PSYNC is answered with BUSY falls back to SYNC (syncWithMaster in replication.c). That link
// counts its offset from -1 and never confirms a write; when SYNC is refused, the replica retries PSYNC.
// Only Valkey's dual-channel replication needs the command.
absl::StatusOr<std::string> RedisEngine::SyncRule(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply dual,
                            Ask({"CONFIG", "GET", "dual-channel-replication-enabled"}, deadline));
  return dual.items.size() == 2 && dual.items[1].text == "yes" ? "+sync" : "-sync";
}

// The setting can change during a term.
absl::Status RedisEngine::UpdateSyncRule(MonoTime deadline) {
  own_users_.reset();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string sync, SyncRule(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Reply users, Ask({"ACL", "USERS"}, deadline));
  for (const Reply& user : users.items)
    if (absl::StartsWith(user.text, kReplicationPrefix))
      MAINSTAY_RETURN_IF_ERROR(Ask({"ACL", "SETUSER", user.text, sync}, deadline).status());
  return absl::OkStatus();
}

// Cancels the shim's deadline once the server cannot write. Only for this server's own term: the fence of a
// later epoch stays armed.
absl::Status RedisEngine::Disarm(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.armed.has_value() || state.armed->epoch > data_.epoch) return absl::OkStatus();
  return shim_.Disarm(state.armed->epoch, deadline);
}

absl::Status RedisEngine::StopProcess(MonoTime deadline) {
  control_.Close();
  probe_.Close();
  const MonoTime clean_until =
      std::min(deadline - seconds(1), BootClock().Now() + ActiveSettings().stop_timeout);
  const MonoTime until = std::max(clean_until, std::min(deadline, BootClock().Now() + milliseconds(200)));
  const absl::StatusOr<shim::Exited> exited = shim_.Stop(until);
  if (exited.ok() || absl::IsCancelled(exited.status())) return exited.status();
  // With a full disk redis-server refuses to exit, because it cannot save.
  Log(LogLevel::kWarn, "redis", "no clean shutdown in time: killing", {{"error", exited.status()}});
  return shim_.Kill(std::max(deadline, BootClock().Now() + seconds(2)));
}

// Fences the server without killing it: it can acknowledge no more writes, and its data stay in memory.
absl::Status RedisEngine::Fence(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Detach(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, FetchInfo(deadline, "replication"));
  if (!info.replication.has_value() || info.replication->role != Role::kReplica)
    return absl::InternalError(options_.program + " says that it is not a replica after REPLICAOF");
  MAINSTAY_RETURN_IF_ERROR(Ask({"CONFIG", "SET", "replica-serve-stale-data", "no"}, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(Ask({"CLIENT", "UNPAUSE"}, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(KeepReplicationUser(0, deadline));
  MAINSTAY_RETURN_IF_ERROR(CutClients(deadline));
  // If the shim does not answer, its deadline stays; at worst it kills a server that no longer writes.
  if (const absl::Status disarmed = Disarm(deadline); !disarmed.ok())
    Log(LogLevel::kWarn, "redis",
        "the shim's deadline from a past term could not be cancelled: it may kill this replica",
        {{"error", disarmed}});
  return absl::OkStatus();
}

}  // namespace mainstay::engine::redis
