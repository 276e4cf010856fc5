#include "lib/engine/redis/peer_servers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/info/client_list.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/info/symptoms.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

absl::Status PeerServers::LogIn(const Target& target, const std::string& user, const std::string& password,
                                Connection* session, MonoTime deadline) {
  if (!session->open()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Endpoint at, links_.Route(target, deadline));
    MAINSTAY_RETURN_IF_ERROR(session->Connect(at, deadline));
  }
  const absl::Status login = session->Call({"AUTH", user, password}, deadline).status();
  if (!login.ok() && !absl::IsUnauthenticated(login)) session->Close();
  return login;
}

// Waits until the target accepts the replication user of this epoch, which it gets when it is promoted. A
// replica that connects too early retries only after a second; one that connects to the wrong server could be
// wiped.
absl::Status PeerServers::AwaitPrimary(const Target& target, MonoTime deadline, absl::StatusOr<Info>* info) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  const std::string user = FormatReplicationUser({target.cluster_id, target.epoch});
  const MonoTime until = std::min(deadline, BootClock().Now() + seconds(2));
  Duration pause = milliseconds(5);
  absl::Status reason;
  Connection session(&canceller_);  // kept, or each try would cost the new primary a TLS handshake
  // The server has one thread, so a handshake at once would delay the promotion that has just begun.
  if (links_.Pinned(target.name) != 0) MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(pause, deadline));
  for (;;) {
    const absl::Status status = LogIn(target, user, password, &session,
                                      std::min(until, BootClock().Now() + options_.connect_timeout));
    if (status.ok() && info != nullptr) *info = AskOn(&session, target, deadline);
    if (status.ok()) return status;
    if (absl::IsCancelled(status)) return status;
    // The last try has hardly any time, so its timeout must not hide what the server said before.
    if (reason.ok() || !absl::IsDeadlineExceeded(status)) reason = status;
    if (BootClock().Now() >= until) {
      const std::string who = absl::StrCat(target.name, " at ", target.address_text);
      if (absl::IsPermissionDenied(reason))
        return absl::UnavailableError(absl::StrCat("no TLS link to ", who, ": ", reason.message()));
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

absl::StatusOr<Info> PeerServers::AskMember(const Target& target, MonoTime deadline) {
  Connection session(&canceller_);
  return AskOn(&session, target, deadline);
}

absl::StatusOr<Info> PeerServers::AskOn(Connection* session, const Target& target, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  const MonoTime until = std::min(deadline, BootClock().Now() + options_.connect_timeout);
  MAINSTAY_RETURN_IF_ERROR(LogIn(target, kPeerUser, password, session, until));
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, session->Call({"INFO"}, until));
  return ParseInfo(reply.text);
}

// Whether the primary lists this replica before its full resync has begun. The primary is then waiting for
// repl-diskless-sync-delay or for another save; reconnecting would restart the wait.
bool PeerServers::IsQueuedForResync(const Target& target, MonoTime deadline) {
  const std::optional<HostPort> self = ParseHostPort(options_.db_address);
  const absl::StatusOr<Info> theirs = AskMember(target, deadline);
  if (!self.has_value() || !theirs.ok() || !theirs->replication.has_value()) return false;
  const std::vector<ReplicaFacts>& all = theirs->replication->replicas;
  return std::any_of(all.begin(), all.end(),
                     [&](const ReplicaFacts& r) { return r.ip == self->host && r.port == self->port; });
}

// The server shows the port of each replica's connection, but not whose that is. If they differ, the replicas say.
const std::map<election::Name, bool>& PeerServers::SeenLinks(const ReplicationFacts& facts, uint16_t tls_port,
                                                             MonoTime deadline) {
  if (tls_port == 0 && seen_sessions_.empty()) {  // it has only the plain port, and CLIENT LIST is not free
    seen_links_.clear();
    for (const ReplicaFacts& r : facts.replicas) seen_links_[board_.NameOf(r.ip, r.port)] = false;
    return seen_links_;
  }
  std::vector<int64_t> sessions;
  size_t plain = 0, secured = 0;
  const auto list = server_.Ask({"CLIENT", "LIST", "TYPE", "replica"}, deadline);
  for (const ClientSession& session : ParseClientList(list.ok() ? list->text : "")) {
    if (!ParseReplicationUser(session.user).has_value()) continue;
    sessions.push_back(session.id);
    plain += session.port == options_.port ? 1 : 0;
    secured += session.port == tls_port && tls_port != 0 ? 1 : 0;
  }
  if (std::exchange(seen_sessions_, sessions) != sessions) seen_links_.clear();
  for (const ReplicaFacts& r : facts.replicas) {
    const Target member{board_.NameOf(r.ip, r.port), {r.ip, static_cast<uint16_t>(r.port)}};
    if (sessions.empty() || member.name.empty() || seen_links_.contains(member.name)) continue;
    const MonoTime now = BootClock().Now();
    if (plain == sessions.size() || secured == sessions.size()) {
      seen_links_[member.name] = secured > 0;
    } else if (now >= next_link_query_ && r.lag <= 2) {
      const auto theirs = AskMember(member, std::min(deadline, now + milliseconds(200)));
      const ReplicationFacts link = theirs.value_or(Info{}).replication.value_or(ReplicationFacts{});
      if (link.link_up && (link.primary_port == tls_port || link.primary_port == options_.port)) {
        seen_links_[member.name] = link.primary_port == tls_port;
      } else {
        next_link_query_ = now + seconds(5);
      }
    }
  }
  return seen_links_;
}

// Connects to the online replicas in advance, so that the handover does not wait for connections.
void PeerServers::DialReplicas(const ReplicationFacts& facts, MonoTime deadline) {
  replicas_.clear();
  const auto password = LoadPassword(options_.replication_password_file);
  if (!password.ok()) return;
  for (const ReplicaFacts& replica : facts.replicas) {
    // Do not wait for a replica that has stopped acknowledging.
    if (!replica.online() || replica.lag > 2 || replica.port <= 0 || replica.port > 65535) continue;
    // A former source is no successor, and must not get the replication password.
    if (options_.source.configured() && board_.NameOf(replica.ip, replica.port).empty()) continue;
    auto session = std::make_unique<Connection>(&canceller_);
    const MonoTime until = std::min(deadline, BootClock().Now() + milliseconds(300));
    const Target at{board_.NameOf(replica.ip, replica.port),
                    {replica.ip, static_cast<uint16_t>(replica.port)}};
    const absl::Status status = LogIn(at, kPeerUser, *password, session.get(), until);
    if (!status.ok()) Log(LogLevel::kInfo, "redis", "could not read a replica's offset", {{"error", status}});
    if (!status.ok()) session->Close();
    replicas_[absl::StrCat(replica.ip, ":", replica.port)] = std::move(session);
  }
}

std::vector<election::Member> PeerServers::Successors() const {
  std::vector<election::Member> members = board_.Members();
  std::erase_if(members, [this](const auto& m) { return m.name == options_.member || m.no_failover; });
  return members;
}

// Notes how far the replica at "host:port" is. Returns whether it may become primary.
bool PeerServers::NoteOffset(const std::string& address, int64_t offset) {
  OnAcknowledged(ToPosition(offset));
  const std::vector<election::Member> members = Successors();
  const bool successor = std::any_of(members.begin(), members.end(), [&](const election::Member& m) {
    const std::optional<HostPort> at = ParseHostPort(m.db_address);
    return at.has_value() && absl::StrCat(at->host, ":", at->port) == address;
  });
  if (successor) successor_has_ = std::max(successor_has_, ToPosition(offset));
  return successor;
}

// The kernel accepts a connection for a server that is too busy to answer, so this sends nothing.
bool PeerServers::Listens(const election::Member& member) const {
  const std::optional<HostPort> at = ParseHostPort(member.db_address);
  if (!at.has_value()) return false;
  const auto accepts = [&](uint16_t port) {
    Connection session(&canceller_);
    return port != 0 &&
           session.Connect({.host = at->host, .port = port}, BootClock().Now() + milliseconds(300)).ok();
  };
  return accepts(at->port) || accepts(member.db_tls_port);
}

// The primary drops a replica that is busy for longer than its output buffer or repl-timeout allow.
bool PeerServers::ExpectsSuccessor(const ReplicationFacts& facts) {
  bool connected = false;
  for (const ReplicaFacts& r : facts.replicas)
    connected = NoteOffset(absl::StrCat(r.ip, ":", r.port), r.online() ? r.offset : -1) || connected;
  if (connected || BootClock().Now() < listened_until_) return true;
  const std::vector<election::Member> members = Successors();
  if (std::none_of(members.begin(), members.end(), [this](const auto& m) { return Listens(m); }))
    return false;
  listened_until_ = BootClock().Now() + seconds(1);
  return true;
}

// Waits until every streaming replica has reached `offset`. Replicas are queried directly, because they
// acknowledge only once a second; the acknowledged offset is the fallback for one that cannot be queried.
absl::Status PeerServers::AwaitReplicas(uint64_t offset, MonoTime deadline) {
  for (;;) {
    bool all = true;
    std::optional<Info> own;
    for (auto& [name, session] : replicas_) {
      if (session->open()) {
        const auto reply =
            session->Call({"INFO", "replication"}, std::min(deadline, BootClock().Now() + milliseconds(200)));
        const auto info = reply.ok() ? ParseInfo(reply->text) : absl::StatusOr<Info>(reply.status());
        if (info.ok() && info->replication.has_value()) {
          NoteOffset(name, info->replication->applied_offset);
          all = all && ToPosition(info->replication->applied_offset) >= offset;
          continue;
        }
        session->Close();
      }
      if (!own.has_value()) {
        MAINSTAY_ASSIGN_OR_RETURN(own, server_.FetchInfo(deadline, "replication"));
      }
      for (const ReplicaFacts& r : own->replication.value_or(ReplicationFacts{}).replicas) {
        if (absl::StrCat(r.ip, ":", r.port) != name || !r.online()) continue;
        NoteOffset(name, r.offset);
        all = all && ToPosition(r.offset) >= offset;
      }
    }
    if (all) return absl::OkStatus();
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::microseconds(300), deadline));
  }
}

}  // namespace mainstay::engine::redis
