// Stop, switchover (clients are paused), restart and reinit of a Redis server.
#include <algorithm>
#include <iterator>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr Duration kPause = seconds(3);                 // longest pause of writes in a handover
constexpr Duration kReplicasWait = milliseconds(1500);  // for the replicas to catch up

}  // namespace

// ---- stopping ----

absl::Status RedisEngine::Checkpoint(MonoTime deadline) {
  BeginOperation();
  // Redis needs no checkpoint. Use the time to connect to the replicas, whose offsets the handover reads.
  const absl::StatusOr<Info> info = FetchInfo(deadline, "replication");
  if (RedisCode(info.status()) == "BUSY")
    return absl::FailedPreconditionError(
        "a script runs on the server: wait until it has ended, or end it with SCRIPT KILL (a function with "
        "FUNCTION KILL)");
  if (!info.ok()) return info.status();
  DialReplicas(info->replication.value_or(ReplicationFacts{}), deadline);
  return absl::OkStatus();
}

// Pauses writes, waits for the replicas to catch up, then demotes this server to a replica without a primary.
// From then on it answers READONLY and its final position is known. At no step do two servers accept writes.
absl::StatusOr<LogEnd> RedisEngine::HandOver(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Control(deadline));
  const std::string pause = absl::StrCat(std::chrono::duration_cast<milliseconds>(kPause).count());
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::vector<Reply> replies,
      control_.CallAll({{"CLIENT", "UNPAUSE"}, {"CLIENT", "PAUSE", pause, "WRITE"}, {"INFO", "replication"}},
                       deadline));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  MAINSTAY_ASSIGN_OR_RETURN(const Info paused, ParseInfo(replies[2].text));
  const uint64_t end = ToPosition(paused.replication.value_or(ReplicationFacts{}).offset);
  const MonoTime until = std::min(deadline, BootClock().Now() + kReplicasWait);
  const absl::Status all = AwaitReplicas(end, until);
  if (!all.ok()) Log(LogLevel::kWarn, "redis", "not every replica has caught up", {{"error", all}});
  MAINSTAY_RETURN_IF_ERROR(Detach(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, FetchInfo(deadline));
  if (!info.replication.has_value() || info.replication->role != Role::kReplica)
    return absl::InternalError(options_.program + " says that it is not a replica after REPLICAOF");
  const uint64_t last = ToPosition(info.replication->offset);
  handed_over_ = all.ok();
  save_failure_.HandedOver(BootClock().Now());
  if (handed_over_) lost_writes_.Clear();
  // Replicas that shut down at the same time cannot be queried, but their last acknowledgement counts.
  closed_ = Closed{last, handed_over_ && (!replicas_.empty() || replicas_had_ >= last)};
  // The server accepts no more writes; the rest is cleanup.
  MAINSTAY_RETURN_IF_ERROR(Disarm(deadline));
  const absl::Status tidied = Fence(deadline);
  if (!tidied.ok())
    Log(LogLevel::kWarn, "redis", "clients may still be connected to the old primary", {{"error", tidied}});
  replicas_.clear();
  return LogEnd{last, 0, true};
}

// Returns INFO, after trying SCRIPT KILL on a running script. Otherwise the process would have to be killed,
// and its data lost. SCRIPT KILL works only on a script that has not written yet.
absl::StatusOr<Info> RedisEngine::FetchInfoKillingScripts(MonoTime deadline) {
  absl::StatusOr<Info> info = FetchInfo(deadline);
  while (RedisCode(info.status()) == "BUSY") {
    static_cast<void>(Ask({"SCRIPT", "KILL"}, deadline));
    if (!canceller_.Sleep(milliseconds(20), deadline).ok()) break;
    info = FetchInfo(deadline);
  }
  return info;
}

// Saves the end of the term after the handover, because a disk write during it would prolong the outage.
void RedisEngine::NoteClosed() {
  if (!closed_.has_value()) return;
  DataState next = data_;
  next.closed_at = closed_->at;
  next.handed_over = closed_->handed_over;
  closed_.reset();
  Keep(next);
}

absl::StatusOr<LogEnd> RedisEngine::Stop(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadDataState());
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running()) return LogEnd{data_.floor, 0, false};
  // A server that computes gets half of the time to end its command: only a handover is sure to lose nothing.
  const MonoTime began = BootClock().Now();
  const bool computes = (state.flags & shim::wire::kComputing) != 0;
  const Duration patience = std::max<Duration>(seconds(4), computes ? (deadline - began) / 2 : Duration());
  const absl::StatusOr<Info> info = FetchInfoKillingScripts(std::min(deadline, began + patience));
  const MonoTime soon = std::min(deadline, BootClock().Now() + seconds(4));
  const bool primary = info.ok() && info->replication.has_value() &&
                       info->replication->role == Role::kPrimary &&
                       !info->persistence.value_or(PersistenceFacts{}).loading;
  if (primary) {
    absl::StatusOr<LogEnd> end = HandOver(soon);
    if (end.ok() || absl::IsCancelled(end.status())) return end;
    Log(LogLevel::kWarn, "redis", "no clean handover: ending the process", {{"error", end.status()}});
  }
  // Stop the process too: `mainstay fence` requires that it is gone.
  if (info.ok() && info->replication.has_value()) {
    DataState next = data_;
    next.floor = std::max(next.floor, AssessSaved(*info).position);
    next.floor_ms = UnixMillis();
    if (IsKnownProcess(*info)) NoteFiles(*info, &next);
    if (absl::Status saved = SaveDataState(next); !saved.ok())
      Log(LogLevel::kWarn, "redis", "the final position could not be saved: check the data volume",
          {{"error", saved}});
  }
  SetActivity("stopping");
  const absl::Status stopped = StopProcess(deadline);
  SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(stopped);
  return LogEnd{data_.floor, 0, false};
}

absl::Status RedisEngine::Kill(MonoTime deadline) {
  BeginOperation();
  // Demote the server before calling the shim: a hung shim kills nothing, and the server would keep accepting
  // writes while we wait for it.
  absl::Status fenced = LoadDataState();
  if (fenced.ok()) fenced = Fence(std::min(deadline, BootClock().Now() + milliseconds(300)));
  if (fenced.ok()) return fenced;
  if (!absl::IsUnavailable(fenced))
    Log(LogLevel::kWarn, "redis", "the server still accepts writes: killing it", {{"error", fenced}});
  control_.Close();
  probe_.Close();
  return shim_.Kill(deadline);
}

// ---- administrators ----

absl::Status RedisEngine::Restart(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadDataState());
  MAINSTAY_RETURN_IF_ERROR(CheckAnswers(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, FetchInfo(deadline));
  if (info.replication.has_value() && info.replication->role == Role::kPrimary)
    return absl::FailedPreconditionError(absl::StrCat(
        "this member is the primary, and its data are in memory: ",
        Alone()
            ? "add a second member and switch over first, or restart this one's container, which keeps them "
              "only if `save` or `appendonly` is on"
            : "switch over first, then restart it"));
  MAINSTAY_RETURN_IF_ERROR(StopProcess(deadline));
  MAINSTAY_RETURN_IF_ERROR(Start(deadline));
  const std::optional<HostPort> address = ParseHostPort(data_.leader_address);
  if (!address.has_value() || data_.following == 0) return absl::OkStatus();
  const Target target{data_.leader, *address, data_.leader_address, data_.following, data_.cluster_id};
  MAINSTAY_RETURN_IF_ERROR(AwaitPrimary(target, deadline));
  MAINSTAY_RETURN_IF_ERROR(Attach(target, deadline));
  return AwaitSync(target, true, deadline);
}

absl::Status RedisEngine::Reinit(MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadDataState());
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Info info, FetchInfo(deadline, "replication"));
    if (info.replication.has_value() && info.replication->role == Role::kPrimary)
      return absl::FailedPreconditionError("this member is the primary: switch over first, then reinit it");
  }
  if (data_.prior) {  // no new cluster may be bootstrapped from these data
    if (state.running()) MAINSTAY_RETURN_IF_ERROR(StopProcess(deadline));
    MAINSTAY_RETURN_IF_ERROR(PutPriorAside());
    return SaveDataState(DataState{});
  }
  ForgetDamaged();
  DataState next = data_;
  next.reinit = true;
  MAINSTAY_RETURN_IF_ERROR(SaveDataState(next));
  return StopProcess(deadline);
}

}  // namespace mainstay::engine::redis
