// Replication: makes the server a replica of one epoch's primary, and waits for the partial or full resync.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Records that this process holds the cluster's data, with the state from `info` as modified by `change`.
absl::Status RedisEngine::Commit(const Info& info, const std::function<void(DataState*)>& change) {
  DataState next = data_;
  if (info.server.has_value()) next.run_id = info.server->run_id;
  if (info.replication.has_value()) {
    next.floor = ToPosition(info.replication->offset);
    next.floor_ms = UnixMillis();
  }
  next.keys = info.keys.value_or(0) > 0;
  next.unopened = next.prior = false;
  next.reinit = next.handed_over = false;
  next.closed_at = 0;
  closed_.reset();
  if (next.nonce.empty()) next.nonce = RandomHex(8);
  if (change) change(&next);
  // From this position on the data belong to the current term; an older file that is loaded later does not.
  const int64_t term = next.following != 0 ? next.following : next.epoch;
  if (next.term != term) {
    next.term = term;
    next.term_from = next.floor;
  }
  if (info.replication.has_value()) AddHistory(&next, info.replication->replid);
  // The floor moves all the time and is no reason to save here: KeepFloor saves it.
  DataState same = next;
  same.floor = data_.floor;
  same.floor_ms = data_.floor_ms;
  same.keys = data_.keys;
  if (same == data_) return absl::OkStatus();
  NoteFiles(info, &next);
  NoteCopy(info.replication.value_or(ReplicationFacts{}), MarkAof(options_.data_dir), &next);
  aof_seen_.reset();
  if (next.aof_reach == DataPosition{next.term, next.floor}) aof_seen_ = next.aof;
  floor_seen_ = next.floor;
  floor_seen_ms_ = next.floor_ms;
  floor_keys_ = next.keys;
  floor_seen_at_ = BootClock().Now();
  MAINSTAY_RETURN_IF_ERROR(SaveDataState(next));
  DropDamaged();
  return absl::OkStatus();
}

// Asks the server for its replication user, because a previous agent may have set up the link.
bool RedisEngine::AttachedTo(const Target& target, const Info& info, MonoTime deadline) {
  const ReplicationFacts& r = *info.replication;
  if (r.role != Role::kReplica || r.primary_host != target.address.host ||
      r.primary_port != target.address.port)
    return false;
  const auto reply = Ask({"CONFIG", "GET", "masteruser"}, deadline);
  if (!reply.ok() || reply->items.size() != 2) return false;
  return reply->items[1].text == FormatReplicationUser({data_.cluster_id, target.epoch});
}

absl::Status RedisEngine::Attach(const Target& target, MonoTime deadline) {
  if (!reviewed_) MAINSTAY_RETURN_IF_ERROR(ApplyUsers(deadline));  // WhileLoading()'s rules end here
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  // End the old link before changing masteruser, so that a link always belongs to the configured user.
  MAINSTAY_RETURN_IF_ERROR(Detach(deadline));
  MAINSTAY_RETURN_IF_ERROR(KeepReplicationUser(0, deadline));
  // (Redis 6.2 takes one parameter at a time.)
  const std::string user = FormatReplicationUser({data_.cluster_id, target.epoch});
  MAINSTAY_RETURN_IF_ERROR(Control(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> set,
                            control_.CallAll({{"CONFIG", "SET", "masteruser", user},
                                              {"CONFIG", "SET", "masterauth", password},
                                              {"CONFIG", "SET", "replica-serve-stale-data", "yes"}},
                                             deadline));
  for (const Reply& reply : set) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  link_password_ = password;
  maxmemory_asked_ = false;
  next_maxmemory_ask_ = MonoTime();
  upstream_.reset();
  MAINSTAY_RETURN_IF_ERROR(
      Ask({"REPLICAOF", target.address.host, absl::StrCat(target.address.port)}, deadline).status());
  upstream_ = absl::StrCat(target.address.host, ":", target.address.port);
  return absl::OkStatus();
}

// Whether the primary lists this replica before its full resync has begun. The primary is then waiting for
// repl-diskless-sync-delay or for another save; reconnecting would restart the wait.
bool RedisEngine::IsQueuedForResync(const Target& target, MonoTime deadline) {
  const std::optional<HostPort> self = ParseHostPort(options_.db_address);
  const absl::StatusOr<Info> theirs = AskMember(target.address, deadline);
  if (!self.has_value() || !theirs.ok() || !theirs->replication.has_value()) return false;
  const std::vector<ReplicaFacts>& all = theirs->replication->replicas;
  return std::any_of(all.begin(), all.end(),
                     [&](const ReplicaFacts& r) { return r.ip == self->host && r.port == self->port; });
}

// Waits until the link is up and no resync or load is running. A member without data counts as empty until
// then.
absl::Status RedisEngine::AwaitSync(const Target& target, bool had_data, MonoTime deadline) {
  MonoTime patience = BootClock().Now() + seconds(5);
  for (;;) {
    const absl::StatusOr<Info> info = FetchInfo(deadline);
    if (!info.ok() && RedisCode(info.status()) != "LOADING") return info.status();
    const bool loading = !info.ok() || info->persistence.value_or(PersistenceFacts{}).loading;
    const ReplicationFacts r =
        info.ok() && info->replication.has_value() ? *info->replication : ReplicationFacts{};
    if (!loading && r.link_up && !r.syncing) {
      SetActivity("");
      return Commit(*info, nullptr);
    }
    const MonoTime now = BootClock().Now();
    if (loading || r.syncing) {
      patience = now + seconds(5);
      SetActivity(loading ? absl::StrCat("full resync from ", target.name, ": loading")
                          : absl::StrCat("full resync from ", target.name, ": ", r.sync_read, " of ",
                                         r.sync_total, " bytes"));
    }
    if (now >= patience && IsQueuedForResync(target, deadline)) {
      patience = BootClock().Now() + seconds(5);
      SetActivity(absl::StrCat("full resync from ", target.name, ": waiting for the primary to start it"));
    } else if (now >= patience) {
      SetActivity("");
      return absl::UnavailableError(absl::StrCat("no link to ", target.name, " at ", target.address_text,
                                                 " came up; the server's log says why"));
    }
    const absl::Status slept = canceller_.Sleep(milliseconds(had_data ? 5 : 20), deadline);
    if (!slept.ok()) {
      SetActivity("");
      return slept;
    }
  }
}

// If the agent restarted since this member was primary, its samples of that term are gone. Rebuilds one from
// the data state, so that lost writes are still reported.
void RedisEngine::NoteLastTerm() {
  if (!lost_writes_.empty() || handed_over_ || data_.handed_over || data_.following != 0 ||
      data_.epoch == 0 || data_.unopened || data_.replids.empty())
    return;
  lost_writes_.Saw(data_.epoch, data_.replids.back(), data_.run_id,
                   {data_.floor_ms, static_cast<int64_t>(data_.floor) - 1, -1});
}

absl::Status RedisEngine::Follow(const election::Member& leader, election::Epoch epoch,
                                 const std::string& cluster_id, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadDataState());
  // A restarted agent did not see that this member was primary.
  if (options_.known_address && data_.epoch != 0 && data_.following == 0 && !data_.unopened)
    former_primary_.OnPrimary();
  if (leader.name == options_.member) return absl::InvalidArgumentError("a member cannot follow itself");
  const std::optional<HostPort> address = ParseHostPort(leader.db_address);
  if (!address.has_value())
    return absl::InvalidArgumentError(absl::StrCat(leader.name, " reports '", leader.db_address,
                                                   "' as its database's address: expected host:port"));
  if (cluster_id.empty()) return absl::UnavailableError("the record does not name its cluster yet");
  const Target target{leader.name, *address, leader.db_address, epoch, cluster_id};
  if (damaged_.has_value() && damaged_->cluster_id != cluster_id)  // this cluster cannot replace them
    MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
  MAINSTAY_RETURN_IF_ERROR(ClearForCopy(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (!state.running() && data_.reinit) RemoveData();
  if (!state.running()) MAINSTAY_RETURN_IF_ERROR(ReplaceDamaged(target, deadline));
  MAINSTAY_RETURN_IF_ERROR(StartForCopy(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(Info info, FetchInfo(deadline));
  if (info.replication->role == Role::kPrimary) {
    MAINSTAY_RETURN_IF_ERROR(Fence(deadline));
    MAINSTAY_ASSIGN_OR_RETURN(info, FetchInfo(deadline));  // include the writes up to the fence
  }
  NoteLastTerm();
  const bool had_data = !AssessData(data_, info).empty && !data_.unopened;
  if (had_data && data_.cluster_id != cluster_id)
    return absl::FailedPreconditionError(
        absl::StrCat("the data of ", options_.data_dir, " belong to cluster ", data_.cluster_id,
                     ", but the record names another cluster, ", cluster_id,
                     ". Move the directory and the files beside it away to copy from the primary"));
  DataState next = data_;
  if (!had_data) {
    // The member has no data of this cluster: it counts as empty until the resync is complete.
    next = DataState{};
    next.reinit = next.cleared = true;
    next.cluster_id = cluster_id;
    next.epoch = data_.epoch;
  }
  next.leader = target.name;
  next.leader_address = target.address_text;
  next.following = epoch;
  next.unopened = false;
  MAINSTAY_RETURN_IF_ERROR(SaveDataState(next));
  // Do not attach again: a running resync would start over.
  if (AttachedTo(target, info, deadline) &&
      (info.replication->link_up || info.replication->syncing || IsQueuedForResync(target, deadline)))
    return AwaitSync(target, had_data, deadline);
  MAINSTAY_RETURN_IF_ERROR(AwaitPrimary(target, deadline));
  // A replica whose PSYNC is answered with BUSY connects again without a pause, until the script ends.
  if (RedisCode(AskMember(target.address, deadline).status()) == "BUSY") {
    MAINSTAY_RETURN_IF_ERROR(Detach(deadline));
    return absl::UnavailableError(absl::StrCat(
        target.name,
        " runs a script and takes no replica (BUSY): wait for its end, or run SCRIPT KILL there"));
  }
  CountLost(target, info, had_data, deadline);
  MAINSTAY_RETURN_IF_ERROR(Attach(target, deadline));
  DataWork work{
      "database.clone", absl::StrCat("from ", target.name, " at ", target.address_text), false, {}, {}};
  const MonoTime began = BootClock().Now();
  if (!had_data && options_.told) options_.told(work);
  work.status = AwaitSync(target, had_data, deadline);
  work.ended = true;
  work.took = BootClock().Now() - began;
  if (!had_data && options_.told) options_.told(work);
  return work.status;
}

}  // namespace mainstay::engine::redis
