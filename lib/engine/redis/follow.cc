// Replication: makes the server a replica of one epoch's primary, and waits for the partial or full resync.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {

absl::Status RedisEngine::Attach(const Target& target, MonoTime deadline) {
  if (!upkeep_.reviewed()) MAINSTAY_RETURN_IF_ERROR(users_.Apply(deadline));  // ends WhileLoading()'s rules
  MAINSTAY_RETURN_IF_ERROR(tls_.EnsureChecked(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Endpoint primary, links_.Route(target, deadline));
  MAINSTAY_RETURN_IF_ERROR(link_.SetLogin(target.epoch, deadline));
  settings_.OnNewLink();
  return link_.ConnectTo(primary, deadline);
}

// Moves pre-existing data aside before the member's first resync. They may also still be here if an agent of
// 0.1.0 had begun that resync.
absl::Status RedisEngine::ClearForCopy(const Target& target, MonoTime deadline) {
  const bool copying = data_.reinit && data_.nonce.empty() && !data_.cleared;
  if (!data_.prior && !copying) return absl::OkStatus();
  if (!data_.prior && !HoldData(dir_.ReadAof(), ReadRdbFile(options_.data_dir))) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(peers_.AwaitPrimary(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(server_.Stop(deadline));
  MAINSTAY_RETURN_IF_ERROR(dir_.PutPriorAside());
  DataState next;
  next.reinit = next.cleared = true;
  next.cluster_id = target.cluster_id;
  return dir_.Save(next);
}

absl::Status RedisEngine::TakeDamagedBack(MonoTime deadline) {
  if (!dir_.damaged().has_value()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  server_.Disconnect();
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(shim_.Kill(deadline));  // it holds no data worth keeping
  return dir_.PutDamagedBack();
}

// A hung replica would never stream again. Its memory is given up only when a primary of its own cluster can
// replace it, and a disk that stalls gets time. Fails instead of waiting, so that the probes go on; the next
// attempt then finds a dead server.
absl::Status RedisEngine::KillIfHung(const Target& target, MonoTime deadline) {
  constexpr Duration kHungReplicaGrace = std::chrono::seconds(30);
  const std::optional<MonoTime> since = session_.hung_since();
  if (!since.has_value() || data_.cluster_id != target.cluster_id) return absl::OkStatus();
  if (const absl::Status ping = session_.Ping(deadline); ping.ok() || !RedisCode(ping).empty())
    return absl::OkStatus();  // it woke up after the last probe
  if (BootClock().Now() - *since < std::max(kHungReplicaGrace, guard_.Active().hung_after))
    return absl::UnavailableError(options_.program + " does not answer; it is restarted if that goes on");
  MAINSTAY_RETURN_IF_ERROR(peers_.AwaitPrimary(target, deadline));
  server_.Disconnect();
  MAINSTAY_RETURN_IF_ERROR(shim_.Kill(deadline));
  return absl::UnavailableError(options_.program + " hung and was killed; it starts again");
}

// Moves visibly damaged files aside, but only once a primary with the data is reachable.
absl::Status RedisEngine::ReplaceDamaged(const Target& target, MonoTime deadline) {
  const std::string problem = position_.InspectFiles().choice.problem;
  const bool foreign = data_.cluster_id != target.cluster_id && !data_.unopened;
  if (problem.empty() || data_.cluster_id.empty() || foreign) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(peers_.AwaitPrimary(target, deadline));
  Log(LogLevel::kWarn, "redis", "the saved data are damaged: resynchronizing from the primary",
      {{"problem", problem}, {"from", target.name}});
  return dir_.PutDamagedAside();
}

// Damage in the middle of a file shows only when the server exits while loading it. The files are to blame if
// the server starts without them.
absl::Status RedisEngine::StartForCopy(const Target& target, MonoTime deadline) {
  const absl::Status started = EnsureStarted(deadline);
  if (!absl::IsInternal(started) || data_.cluster_id != target.cluster_id) return started;
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running() || !EndedByItself(state) || position_.InspectFiles().choice.file == SavedFile::kNone)
    return started;
  if (const absl::Status leads = peers_.AwaitPrimary(target, deadline); !leads.ok()) return started;
  MAINSTAY_RETURN_IF_ERROR(dir_.PutDamagedAside());
  if (const absl::Status without = Start(deadline); !without.ok()) {
    MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
    return started;
  }
  Log(LogLevel::kWarn, "redis", "Redis cannot load its files: resynchronizing from the primary",
      {{"problem", started}, {"from", target.name}});
  return absl::OkStatus();
}

// `info`: of the local server, which is a replica.
absl::Status RedisEngine::Resync(const Target& target, const Info& info, bool had_data, MonoTime deadline) {
  // Do not attach again: a running resync would start over.
  if (link_.AttachedTo(target, info, deadline) &&
      (info.replication->link_up || info.replication->syncing || peers_.IsQueuedForResync(target, deadline)))
    return link_.AwaitSync(target, had_data, deadline);
  absl::StatusOr<Info> theirs;
  MAINSTAY_RETURN_IF_ERROR(peers_.AwaitPrimary(target, deadline, &theirs));
  // A replica whose PSYNC is answered with BUSY connects again without a pause, until the script ends.
  if (RedisCode(theirs.status()) == "BUSY") {
    MAINSTAY_RETURN_IF_ERROR(link_.Detach(deadline));
    return absl::UnavailableError(absl::StrCat(
        target.name,
        " runs a script and takes no replica (BUSY): wait for its end, or run SCRIPT KILL there"));
  }
  if (had_data) MAINSTAY_RETURN_IF_ERROR(KeepUnreplicated(target, theirs, deadline));
  if (theirs.ok()) losses_.Count(target, info, *theirs, had_data);
  MAINSTAY_RETURN_IF_ERROR(Attach(target, deadline));
  DataWork work{
      "database.clone", absl::StrCat("from ", target.name, " at ", target.address_text), false, {}, {}};
  const MonoTime began = BootClock().Now();
  if (!had_data && options_.told) options_.told(work);
  work.status = link_.AwaitSync(target, had_data, deadline);
  work.ended = true;
  work.took = BootClock().Now() - began;
  if (!had_data && options_.told) options_.told(work);
  return work.status;
}

absl::Status RedisEngine::Follow(const election::Member& leader, election::Epoch epoch,
                                 const std::string& cluster_id, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckNoDataNearby());
  // A restarted agent did not see that this member was primary.
  if (options_.known_address && data_.epoch != 0 && data_.following == 0 && !data_.unopened)
    clients_.OnPrimary();
  if (leader.name == options_.member) return absl::InvalidArgumentError("a member cannot follow itself");
  const std::optional<HostPort> address = ParseHostPort(leader.db_address);
  if (!address.has_value())
    return absl::InvalidArgumentError(absl::StrCat(leader.name, " reports '", leader.db_address,
                                                   "' as its database's address: expected host:port"));
  if (cluster_id.empty()) return absl::UnavailableError("the record does not name its cluster yet");
  const Target target{leader.name, *address, leader.db_address, epoch, cluster_id, leader.db_tls_port};
  // Another cluster cannot replace damaged files.
  if (dir_.damaged().has_value() && dir_.damaged()->cluster_id != cluster_id)
    MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
  MAINSTAY_RETURN_IF_ERROR(ClearForCopy(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(KillIfHung(target, deadline));
  if (!state.running() && data_.reinit) dir_.RemoveData();
  if (!state.running()) MAINSTAY_RETURN_IF_ERROR(ReplaceDamaged(target, deadline));
  MAINSTAY_RETURN_IF_ERROR(StartForCopy(target, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(Info info, server_.FetchInfo(deadline));
  if (info.replication->role == Role::kPrimary) {
    MAINSTAY_RETURN_IF_ERROR(CloseToClients(deadline));
    MAINSTAY_ASSIGN_OR_RETURN(info, server_.FetchInfo(deadline));  // include the writes up to the fence
  }
  MAINSTAY_RETURN_IF_ERROR(source_.Release(deadline));
  losses_.NoteLastTerm();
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
  MAINSTAY_RETURN_IF_ERROR(dir_.Save(next));
  return Resync(target, info, had_data, deadline);
}

}  // namespace mainstay::engine::redis
