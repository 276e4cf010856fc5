// Queries to other members' Redis servers: verifies the primary before following it, counts the writes lost
// in a failover, and waits for the replicas to catch up in a switchover.
#include <algorithm>
#include <utility>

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

// Waits until the target accepts the replication user of this epoch, which it gets when it is promoted. A
// replica that connects too early retries only after a second; one that connects to the wrong server could be
// wiped.
absl::Status RedisEngine::AwaitPrimary(const Target& target, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  const Endpoint at{"", target.address.host, target.address.port,
                    FormatReplicationUser({target.cluster_id, target.epoch}), password};
  const MonoTime until = std::min(deadline, BootClock().Now() + seconds(2));
  Duration pause = milliseconds(5);
  absl::Status reason;
  for (;;) {
    Connection session(&canceller_);
    const absl::Status status =
        session.Connect(at, std::min(until, BootClock().Now() + options_.connect_timeout));
    if (status.ok()) return status;
    if (absl::IsCancelled(status)) return status;
    // The last try has hardly any time, so its timeout must not hide what the server said before.
    if (reason.ok() || !absl::IsDeadlineExceeded(status)) reason = status;
    if (BootClock().Now() >= until) {
      const std::string who = absl::StrCat(target.name, " at ", target.address_text);
      if (IsOutOfConnections(reason))
        return absl::UnavailableError(absl::StrCat(who, " has reached maxclients: ", kFreeConnections));
      return absl::UnavailableError(
          absl::IsUnauthenticated(reason)
              ? absl::StrCat(
                    who, " refuses the replicas' login (", RedisCode(reason),
                    "): it is not the primary of epoch ", target.epoch,
                    " (yet), or the replication passwords differ: compare redis.replication_password_file")
              : absl::StrCat(who, " is not the primary of epoch ", target.epoch, ": ", reason.message()));
    }
    const absl::Status slept = canceller_.Sleep(pause, until);
    if (absl::IsCancelled(slept)) return slept;
    pause = std::min<Duration>(pause * 3 / 2, milliseconds(50));
  }
}

absl::StatusOr<Info> RedisEngine::AskMember(const HostPort& address, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  Connection session(&canceller_);
  const MonoTime until = std::min(deadline, BootClock().Now() + options_.connect_timeout);
  const Endpoint at{"", address.host, address.port, kPeerUser, password};
  MAINSTAY_RETURN_IF_ERROR(session.Connect(at, until));
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, session.Call({"INFO"}, until));
  return ParseInfo(reply.text);
}

namespace {
// Whether the primary started from a dump.rdb that reaches at least `offset`. Such a primary continues at the
// file's offset, where its backlog begins, but forgets the file's replication id once a replica connects.
bool BeganWith(const ReplicationFacts& leader, int64_t offset) {
  return leader.replid2.empty() && leader.backlog_active && offset < leader.backlog_first;
}
}  // namespace

// Reports the writes that the resync will discard: those after the point where the new primary's history
// forked from ours. Redis does not report them, but the offsets show them. Retries of a resync report a loss
// only once.
void RedisEngine::CountLost(const Target& target, const Info& own, bool had_data, MonoTime deadline) {
  if (!own.replication.has_value() || (lost_writes_.empty() && (!had_data || own.keys.value_or(0) == 0)))
    return;
  const absl::StatusOr<Info> theirs = AskMember(target.address, deadline);
  if (!theirs.ok() || !theirs->replication.has_value()) return;
  const ReplicationFacts& mine = *own.replication;
  const ReplicationFacts& leader = *theirs->replication;
  if (!lost_writes_.empty()) {
    std::optional<LostWrites::Moment> end;
    const bool same = own.server.has_value() && own.server->run_id == lost_writes_.run_id();
    if (same) {
      end = LostWrites::Moment{UnixMillis(), mine.offset,
                               own.persistence.value_or(PersistenceFacts{}).changes_since_save};
    } else if (data_.closed_at != 0 && data_.run_id == lost_writes_.run_id()) {
      end = LostWrites::Moment{data_.floor_ms, static_cast<int64_t>(data_.closed_at) - 1, -1};
    }
    // The replication id changes when the first replica connects, and no probe may have seen that.
    if (same && mine.replid != lost_writes_.replid()) {
      lost_writes_.Saw(lost_writes_.epoch(), mine.replid, lost_writes_.run_id(), *end);
      lost_writes_.Ended(end->unix_ms);
    }
    std::optional<Loss> loss;
    if (!end.has_value() || !BeganWith(leader, end->offset)) loss = lost_writes_.Assess(end, leader);
    lost_writes_.Clear();
    if (loss.has_value()) ReportLoss(*std::move(loss), target, own, *theirs);
    return;
  }
  if (mine.replid == leader.replid || BeganWith(leader, mine.offset)) return;
  // An AOF has no replication id, so every member would report a loss after a full shutdown. Skipping loses
  // nothing: a replica's data came from a primary, which reports its own loss.
  if (std::find(data_.replids.begin(), data_.replids.end(), mine.replid) == data_.replids.end()) return;
  if (mine.replid == leader.replid2 && mine.offset < leader.second_offset) return;
  const std::string end = absl::StrCat(mine.replid, ":", mine.offset);
  if (std::exchange(counted_, end) == end) return;
  Loss loss;
  loss.epoch = data_.term;
  if (mine.replid == leader.replid2)
    loss.bytes = static_cast<uint64_t>(mine.offset - (leader.second_offset - 1));
  ReportLoss(std::move(loss), target, own, *theirs);
}

void RedisEngine::ReportLoss(Loss loss, const Target& target, const Info& own, const Info& theirs) {
  loss.found_ms = UnixMillis();
  loss.leader = target.name;
  if (!loss.at_least) loss.keys_here = own.keys;  // a restarted process has only the saved keys
  loss.keys_there = theirs.keys;
  Log(LogLevel::kWarn, "redis",
      loss.bytes.has_value() ? "discarding writes that the new primary does not have"
                             : "this member has diverged from the new primary: its data are replaced",
      {{"bytes", loss.bytes.value_or(0)}, {"primary", target.name}, {"epoch", loss.epoch}});
  losses_.Add(std::move(loss));
}

// This primary refuses writes because it cannot save. If a replica can, asks for a switchover to it.
void RedisEngine::FindSuccessor(const election::DbReport& report, MonoTime deadline) {
  if (!options_.switch_over) return;
  std::vector<election::Member> members = Peers();
  std::stable_sort(members.begin(), members.end(),
                   [](const auto& a, const auto& b) { return a.priority > b.priority; });
  for (const election::Member& member : members) {
    const bool streams = std::any_of(report.standbys.begin(), report.standbys.end(),
                                     [&](const auto& s) { return s.name == member.name && s.streaming; });
    const std::optional<HostPort> address = ParseHostPort(member.db_address);
    if (!streams || member.no_failover || !address.has_value()) continue;
    const absl::StatusOr<Info> theirs =
        AskMember(*address, std::min(deadline, BootClock().Now() + milliseconds(200)));
    if (!theirs.ok() || !save_failure_.WouldAccept(*theirs, BootClock().Now())) continue;
    return options_.switch_over(member.name, "the primary cannot save and refuses writes (MISCONF)");
  }
  Log(LogLevel::kWarn, "redis", "the primary cannot save, and no replica is known to do better: it stays");
}

// Connects to the online replicas in advance, so that the handover does not wait for connections.
void RedisEngine::DialReplicas(const ReplicationFacts& facts, MonoTime deadline) {
  replicas_.clear();
  const auto password = LoadPassword(options_.replication_password_file);
  if (!password.ok()) return;
  for (const ReplicaFacts& replica : facts.replicas) {
    // Do not wait for a replica that has stopped acknowledging.
    if (!replica.online() || replica.lag > 2 || replica.port <= 0 || replica.port > 65535) continue;
    auto session = std::make_unique<Connection>(&canceller_);
    const MonoTime until = std::min(deadline, BootClock().Now() + milliseconds(300));
    const Endpoint at{"", replica.ip, static_cast<uint16_t>(replica.port), kPeerUser, *password};
    const absl::Status status = session->Connect(at, until);
    if (!status.ok()) Log(LogLevel::kInfo, "redis", "could not read a replica's offset", {{"error", status}});
    replicas_[absl::StrCat(replica.ip, ":", replica.port)] = std::move(session);
  }
}

// Waits until every streaming replica has reached `offset`. Replicas are queried directly, because they
// acknowledge only once a second; the acknowledged offset is the fallback for one that cannot be queried.
absl::Status RedisEngine::AwaitReplicas(uint64_t offset, MonoTime deadline) {
  for (;;) {
    bool all = true;
    std::optional<Info> own;
    for (auto& [name, session] : replicas_) {
      if (session->open()) {
        const auto reply =
            session->Call({"INFO", "replication"}, std::min(deadline, BootClock().Now() + milliseconds(200)));
        const auto info = reply.ok() ? ParseInfo(reply->text) : absl::StatusOr<Info>(reply.status());
        if (info.ok() && info->replication.has_value()) {
          all = all && ToPosition(info->replication->applied_offset) >= offset;
          continue;
        }
        session->Close();
      }
      if (!own.has_value()) {
        MAINSTAY_ASSIGN_OR_RETURN(own, FetchInfo(deadline, "replication"));
      }
      for (const ReplicaFacts& r : own->replication.value_or(ReplicationFacts{}).replicas)
        if (absl::StrCat(r.ip, ":", r.port) == name && r.online() && ToPosition(r.offset) < offset)
          all = false;
    }
    if (all) return absl::OkStatus();
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::microseconds(300), deadline));
  }
}

}  // namespace mainstay::engine::redis
