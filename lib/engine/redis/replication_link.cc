#include "lib/engine/redis/replication_link.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Gives a replica up to 20 ms to apply the stream that is still arriving: whatever is not applied when the
// link ends is lost to this member.
absl::StatusOr<uint64_t> ReplicationLink::Drain(MonoTime deadline) {
  const MonoTime until = std::min(deadline, BootClock().Now() + milliseconds(20));
  uint64_t before = UINT64_MAX;
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline, "replication"));
    const ReplicationFacts facts = info.replication.value_or(ReplicationFacts{});
    const uint64_t at = ToPosition(facts.offset);
    const bool flows = facts.role == Role::kReplica && facts.link_up && !facts.syncing;
    if (!flows || (at == before && facts.read_offset == facts.applied_offset) || BootClock().Now() >= until)
      return at;
    before = at;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(1), deadline));
  }
}

// Makes the server a replica without a primary, so it refuses writes. It keeps its replication id and offset,
// which allows a partial resync later.
absl::Status ReplicationLink::Detach(MonoTime deadline) {
  std::vector<Command> commands = {{"REPLICAOF", "127.0.0.1", "1"}};
  // Pipelined, so that no replica can log in between the two commands.
  if (CutsItsReplicas(server_.version()))
    commands.push_back({"ACL", "DELUSER", FormatReplicationUser({data_.cluster_id, data_.epoch})});
  upstream_.reset();
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, server_.AskAll(commands, deadline));
  absl::Status detached = ToStatus(replies[0]);
  if (absl::StrContains(detached.message(), "failing over")) {
    // A FAILOVER command from another client is in progress. Aborting it opens the server, hence the pipeline.
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> again,
                              server_.AskAll({{"FAILOVER", "ABORT"}, commands[0]}, deadline));
    detached = ToStatus(again[1]);
  }
  MAINSTAY_RETURN_IF_ERROR(detached);
  upstream_ = kNoPrimary;
  users_.ForgetOwn();
  session_.OnDetached();
  return absl::OkStatus();
}

// Asks the server for its replication user, because a previous agent may have set up the link.
bool ReplicationLink::AttachedTo(const Target& target, const Info& info, MonoTime deadline) {
  if (!PointsAt(target, *info.replication)) return false;
  const auto reply = server_.Ask({"CONFIG", "GET", "masteruser"}, deadline);
  if (!reply.ok() || reply->items.size() != 2) return false;
  return reply->items[1].text == FormatReplicationUser({data_.cluster_id, target.epoch});
}

absl::Status ReplicationLink::SetLogin(election::Epoch epoch, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
  return SetLogin(FormatReplicationUser({data_.cluster_id, epoch}), password, deadline);
}

absl::Status ReplicationLink::SetLogin(const std::string& user, const std::string& password,
                                       MonoTime deadline) {
  // End the old link before changing masteruser, so that a link always belongs to the configured user.
  MAINSTAY_RETURN_IF_ERROR(Detach(deadline));
  MAINSTAY_RETURN_IF_ERROR(users_.KeepReplicationUser(0, deadline));
  // (Redis 6.2 takes one parameter at a time.)
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> set,
                            server_.Pipeline({{"CONFIG", "SET", "masteruser", user},
                                              {"CONFIG", "SET", "masterauth", password},
                                              {"CONFIG", "SET", "replica-serve-stale-data", "yes"}},
                                             deadline));
  for (const Reply& reply : set) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  password_ = password;
  return absl::OkStatus();
}

absl::Status ReplicationLink::ConnectTo(const Endpoint& primary, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(SetTransport(primary.tls != nullptr, deadline));
  tls_port_ = primary.tls != nullptr ? primary.port : 0;
  reconnect_at_ = MonoTime::Never();
  upstream_.reset();
  MAINSTAY_RETURN_IF_ERROR(
      server_.Ask({"REPLICAOF", primary.host, absl::StrCat(primary.port)}, deadline).status());
  upstream_ = absl::StrCat(primary.host, ":", primary.port);
  return absl::OkStatus();
}

// Waits until the link is up and no resync or load is running. A member without data counts as empty until
// then.
absl::Status ReplicationLink::AwaitSync(const Target& target, bool had_data, MonoTime deadline) {
  MonoTime give_up_at = BootClock().Now() + seconds(5);
  const absl::Cleanup idle = [this] { board_.SetActivity(""); };
  for (;;) {
    const absl::StatusOr<Info> info = server_.FetchInfo(deadline);
    if (!info.ok() && RedisCode(info.status()) != "LOADING") return info.status();
    const bool loading = !info.ok() || info->persistence.value_or(PersistenceFacts{}).loading;
    const ReplicationFacts r =
        info.ok() && info->replication.has_value() ? *info->replication : ReplicationFacts{};
    if (!loading && r.link_up && !r.syncing) return position_.Commit(*info, nullptr);
    const MonoTime now = BootClock().Now();
    if (loading || r.syncing) {
      give_up_at = now + seconds(5);
      board_.SetActivity(loading ? absl::StrCat("full resync from ", target.name, ": loading")
                                 : absl::StrCat("full resync from ", target.name, ": ", r.sync_read, " of ",
                                                r.sync_total, " bytes"),
                         loading ? election::DbState::kStarting : election::DbState::kRunning);
    }
    if (now >= give_up_at && peers_.IsQueuedForResync(target, deadline)) {
      give_up_at = BootClock().Now() + seconds(5);
      board_.SetActivity(
          absl::StrCat("full resync from ", target.name, ": waiting for the primary to start it"),
          election::DbState::kRunning);
    } else if (now >= give_up_at) {
      return absl::UnavailableError(absl::StrCat("no link to ", target.name, " at ", target.address_text,
                                                 " came up; the server's log says why"));
    }
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(milliseconds(had_data ? 5 : 20), deadline));
  }
}

// Whether somebody else has told the server whom to follow. The election undoes that.
bool ReplicationLink::IsDiverted(const ReplicationFacts& r) const {
  return r.role == Role::kReplica && upstream_.has_value() &&
         *upstream_ != absl::StrCat(r.primary_host, ":", r.primary_port);
}

}  // namespace mainstay::engine::redis
