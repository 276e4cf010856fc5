// Failover of Redis: freeze and promotion of a replica, and bootstrap of a new cluster.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;

constexpr Duration kBusyAfter = milliseconds(400);

// Fails if there are data here. Otherwise no server runs afterwards.
absl::Status RedisEngine::ClearForBootstrap(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckNoDataNearby());
  // A first resync that never completed left no cluster data here. After a reinit that was only requested,
  // the data to be discarded are still here.
  const bool copying = data_.reinit && data_.nonce.empty();
  if (data_.reinit && !copying)
    return absl::FailedPreconditionError(
        "a reinit of this member was requested: it will copy another member, not create a cluster");
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!data_.cluster_id.empty() && !copying) {
    // Refuse, unless the running server has lost all of its data.
    const absl::StatusOr<Info> info =
        state.running() ? server_.FetchInfo(deadline) : absl::UnavailableError("");
    if (!info.ok() || !AssessData(data_, *info).empty)
      return absl::FailedPreconditionError(
          absl::StrCat(options_.data_dir, " holds data already: refusing to create a new cluster there"));
  }
  const RdbFile rdb = ReadRdbFile(options_.data_dir);
  if (data_.cluster_id.empty() && HoldData(dir_.ReadAof(), rdb))
    return absl::FailedPreconditionError(
        absl::StrCat(options_.data_dir, " has pre-existing data: refusing to create a new cluster there"));
  MAINSTAY_RETURN_IF_ERROR(EnsurePassword(options_.replication_password_file).status());
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(server_.Stop(deadline));
  // An empty dump.rdb would keep the server from starting.
  if (data_.cluster_id.empty() && rdb.state == FileState::kDamaged) dir_.RemoveData();
  return absl::OkStatus();
}

absl::StatusOr<std::string> RedisEngine::Bootstrap(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(ClearForBootstrap(deadline));
  DataState data;
  data.cluster_id = NewClusterId(tls_.port() != 0);
  data.nonce = RandomHex(8);
  data.unopened = true;
  MAINSTAY_RETURN_IF_ERROR(options_.restore ? BootstrapByRestore(data, deadline) : dir_.Save(data));
  return data.cluster_id;
}

absl::StatusOr<LogEnd> RedisEngine::Freeze(const election::PersistentState& memory, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
  if (data_.cluster_id.empty() || data_.reinit) {
    MAINSTAY_RETURN_IF_ERROR(SavePersistentState(memory));
    return absl::FailedPreconditionError("there are no data: nothing to freeze");
  }
  if (data_.prior)  // a cluster may be bootstrapped from these data
    MAINSTAY_RETURN_IF_ERROR(EnsurePassword(options_.replication_password_file).status());
  MAINSTAY_RETURN_IF_ERROR(EnsureStarted(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info before, server_.FetchInfo(deadline));
  if (before.replication.has_value() && before.replication->role == Role::kPrimary)
    return absl::FailedPreconditionError("this server is a primary: it cannot be frozen, only stopped");
  MAINSTAY_RETURN_IF_ERROR(link_.Drain(deadline).status());
  MAINSTAY_RETURN_IF_ERROR(link_.Detach(deadline));
  MAINSTAY_RETURN_IF_ERROR(source_.Release(deadline));
  // The promise is durable before the answer.
  MAINSTAY_RETURN_IF_ERROR(SavePersistentState(memory));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.Ready(deadline));
  const DataAssessment assessment = position_.AssessSaved(info);
  if (assessment.empty) return LogEnd{};  // the promise stands, but there are no usable data
  position_.OnFrozen(info);
  return LogEnd{assessment.position, 0, false, assessment.term};
}

// Lets the replicas in. A client may keep the open server busy at once. That must not fail the operation, which
// could get the server killed; Upkeep makes the user when it answers again.
absl::Status RedisEngine::AdmitReplicas(const election::EngineRequest& op, MonoTime deadline) {
  upkeep_.RunSoon();
  source_.Silence();
  deadline = std::min(deadline, BootClock().Now() + kBusyAfter);
  absl::Status made = users_.SetPart({.holds = true, .site = op.site, .admits_return = true}, deadline);
  if (made.ok()) made = users_.KeepReplicationUser(op.epoch, deadline);
  return absl::IsDeadlineExceeded(made) ? absl::OkStatus() : made;
}

// Records the promotion. The server already accepts writes, so only the election waits for this.
absl::StatusOr<LogEnd> RedisEngine::Opened(election::Epoch epoch, const Info& info) {
  if (!info.replication.has_value() || info.replication->role != Role::kPrimary)
    return absl::InternalError(options_.program + " is not a primary after REPLICAOF NO ONE");
  MAINSTAY_RETURN_IF_ERROR(position_.Commit(info, [&](DataState* data) {
    data->epoch = epoch;
    data->following = 0;
  }));
  link_.OnOpened();
  // A client may block the server before the first probe.
  session_.OnOpened(ToPosition(info.replication->offset));
  return LogEnd{session_.last().offset, 0, false};
}

// Makes the server accept writes. The commands are pipelined so that the position mark precedes the first
// client write, and every AOF shows that it belongs to this term (position_marks.h). Returns
// the INFO of that moment.
absl::StatusOr<Info> RedisEngine::OpenForWrites(election::Epoch epoch, bool failing_over, MonoTime deadline) {
  const Settings settings = guard_.Active();
  std::vector<Command> commands = {{"REPLICAOF", "NO", "ONE"}};
  if (failing_over) commands.insert(commands.begin(), Command{"FAILOVER", "ABORT"});  // somebody else's
  // A recorder that took this server for a replica would count for min-replicas-to-write. Upkeep makes the user
  // again.
  if (server_.admits_backups()) commands.push_back({"ACL", "DELUSER", kBackupUser});
  if (WantsAof(settings)) {
    // No replica is connected yet, so min-replicas-to-write would refuse the mark too.
    const auto least = [](int32_t n) {
      return Command{"CONFIG", "SET", "min-replicas-to-write", absl::StrCat(n)};
    };
    commands.insert(commands.begin(), least(0));
    commands.push_back(MarkPosition(epoch, options_.source.configured() ? data_.cluster_id : ""));
    commands.push_back(least(settings.min_replicas));
  }
  commands.push_back({"INFO"});
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, server_.Pipeline(commands, deadline));
  for (size_t i = 0; i < replies.size(); ++i) {
    const absl::Status status = ToStatus(replies[i]);
    if (commands[i][0] == "FAILOVER") continue;  // it may have ended by itself
    if (commands[i][0] != "EVAL") MAINSTAY_RETURN_IF_ERROR(status);
    if (!status.ok())
      Log(LogLevel::kWarn, "redis", "the position mark could not be written to the append-only file",
          {{"error", status}});
  }
  prober_.OnNewTerm();
  peers_.OnNewTerm();
  return ParseInfo(replies.back().text);
}

absl::StatusOr<LogEnd> RedisEngine::Promote(const election::EngineRequest& op, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_RETURN_IF_ERROR(SavePersistentState(op.memory));
  board_.SetMembers(op.peers);
  MAINSTAY_ASSIGN_OR_RETURN(Info info, server_.Ready(deadline));
  const std::string run = info.server.has_value() ? info.server->run_id : "";
  if (info.replication->role == Role::kPrimary) {
    // Already promoted (a reply was lost): do only the remaining steps.
    MAINSTAY_RETURN_IF_ERROR(settings_.KeepMinReplicas(deadline));
    MAINSTAY_RETURN_IF_ERROR(AdmitReplicas(op, deadline));
    return Opened(op.epoch, info);
  }
  const DataAssessment assessment = AssessData(data_, info);
  if (assessment.empty)
    return absl::FailedPreconditionError(
        "this server came back without the cluster's data: promoting it would wipe the other members' "
        "copies");
  if (run.empty() || (run != data_.run_id && run != position_.frozen_run()))
    return absl::FailedPreconditionError(
        "the server has restarted since its data were compared: not promoting it");
  if (tls_.HasNoPort()) MAINSTAY_RETURN_IF_ERROR(tls_.EnsureChecked(deadline));
  const auto reachable = [this](const auto& m) {
    return m.name != options_.member && m.db_tls_port != 0 && !m.no_failover;
  };
  if (tls_.HasNoPort() && std::any_of(op.peers.begin(), op.peers.end(), reachable))
    return absl::FailedPreconditionError("tls.required is set, and no client could connect: " +
                                         tls_.blocker());
  DataState next = data_;
  next.unopened = next.prior = false;
  next.run_id = run;
  next.epoch = op.epoch;
  next.following = 0;
  // Save now only if the process or cluster is new. Otherwise Opened() saves: a disk write here prolongs the
  // outage.
  if (data_.unopened || data_.run_id != run) MAINSTAY_RETURN_IF_ERROR(dir_.Save(next));
  if (!upkeep_.reviewed()) MAINSTAY_RETURN_IF_ERROR(users_.Apply(deadline));  // ends WhileLoading()'s rules
  MAINSTAY_RETURN_IF_ERROR(settings_.KeepMinReplicas(deadline));
  MAINSTAY_RETURN_IF_ERROR(settings_.KeepMaxmemory(&info, deadline));
  MAINSTAY_RETURN_IF_ERROR(fence_guard_.AwaitArmed(&shim_, canceller_, op.epoch, milliseconds(5), deadline));
  MAINSTAY_RETURN_IF_ERROR(ports_.OpenToLead(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info open,
                            OpenForWrites(op.epoch, info.replication->failing_over(), deadline));
  // Create the user only now: a replica that is refused because this is no primary yet retries only after a
  // second.
  MAINSTAY_RETURN_IF_ERROR(AdmitReplicas(op, deadline));
  return Opened(op.epoch, open);
}

// A stopped server is reopened only if its cluster was bootstrapped here and never opened. Otherwise its
// in-memory data are lost, and the saved files must first be compared with the other members' data.
absl::StatusOr<LogEnd> RedisEngine::Reopen(const election::EngineRequest& op, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  if (op.restored) {
    MAINSTAY_RETURN_IF_ERROR(PutRestored(
        {.cluster_id = data_.cluster_id, .nonce = data_.nonce, .epoch = op.epoch, .term = op.epoch},
        /*bootstrap=*/false, deadline));
    return Promote(op, deadline);
  }
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running() && !data_.unopened)
    return absl::FailedPreconditionError(
        "in-memory data lost: the saved files are first compared with the other members' data");
  MAINSTAY_RETURN_IF_ERROR(EnsureStarted(deadline));
  if (data_.unopened) {
    MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline));
    position_.OnFrozen(info);
  }
  return Promote(op, deadline);
}

// Called when a member joins and when the term's epoch rises; replicas then log in as the new epoch's user.
absl::StatusOr<LogEnd> RedisEngine::SetSync(const election::EngineRequest& op, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  if (!op.sync.names.empty() || op.sync.k != 0)
    return absl::UnimplementedError(
        "Redis has no synchronous replication: set durability async (see docs/REDIS.md for its guarantees)");
  board_.SetMembers(op.peers);
  // Do not wait for a busy or full primary, for the reasons of AdmitReplicas and CheckAnswers.
  absl::StatusOr<Info> info = absl::UnavailableError(options_.program + " does not answer");
  if (!session_.silent()) info = server_.FetchInfo(std::min(deadline, BootClock().Now() + kBusyAfter));
  if (!info.ok() && (!session_.last().writable || absl::IsCancelled(info.status()))) return info.status();
  if (info.ok() && (!info->replication.has_value() || info->replication->role != Role::kPrimary))
    return absl::FailedPreconditionError("this server is not a primary");
  DataState next = data_;
  next.epoch = op.epoch;
  MAINSTAY_RETURN_IF_ERROR(dir_.Save(next));
  users_.ForgetOwn();
  upkeep_.RunSoon();
  if (!info.ok()) {
    users_.NotePart({.holds = true, .site = op.site, .admits_return = true});
    return LogEnd{session_.last().offset, 0, false};
  }
  MAINSTAY_RETURN_IF_ERROR(AdmitReplicas(op, deadline));
  return LogEnd{ToPosition(info->replication->offset), 0, false};
}

}  // namespace mainstay::engine::redis
