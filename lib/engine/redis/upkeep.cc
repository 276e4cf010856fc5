// People send commands past Mainstay. Every few seconds this compares the running server with what the agent
// gave it. What replication and failover need is mended. Other changes are reported and left alone: they may
// be somebody's first aid.
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {
namespace {

constexpr Duration kUpkeepInterval = std::chrono::seconds(5);
// The primary's login at another server, which knows no such user. So a REPLICAOF or FAILOVER that is sent to
// the primary cannot replace its data.
constexpr char kNobody[] = "mainstay-nobody";

Command SetUser(const std::string& name, const AclRules& rules) {
  Command set = {"ACL", "SETUSER", name, "reset"};
  set.insert(set.end(), rules.begin(), rules.end());
  return set;
}

NamedValues OwnUsers(NamedValues listed) {
  std::erase_if(listed, [](const auto& user) { return !absl::StartsWith(user.first, kReserved); });
  return listed;
}

}  // namespace

absl::Status RedisEngine::SetOwnUser(const std::string& name, const AclRules& rules, MonoTime deadline) {
  return Ask(SetUser(name, rules), deadline).status();
}

// The agent's own user was deleted or lost its rights. The spare one exists only to bring it back.
void RedisEngine::RestoreAgentUser(MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  if (now < next_restore_) return;
  next_restore_ = now + kUpkeepInterval;
  const auto restore = [&]() -> absl::Status {
    MAINSTAY_ASSIGN_OR_RETURN(Endpoint spare, Own());
    spare.user = kSpareUser;
    Connection session(&canceller_);
    MAINSTAY_RETURN_IF_ERROR(session.Connect(spare, deadline));
    return session.Call(SetUser(kAgentUser, AgentRules(spare.password)), deadline).status();
  };
  const absl::Status restored = restore();
  if (restored.ok())
    Log(LogLevel::kWarn, "redis", "an ACL command has changed the agent's user: restored it");
  static LogLimiter limiter(std::chrono::seconds(30));
  if (uint64_t held = 0; !restored.ok() && limiter.Allow(now, &held))
    Log(LogLevel::kError, "redis", "the agent's user cannot be restored: send ACL LOAD to the server",
        {{"error", restored}});
}

// ACL LOAD, for one, deletes the replication user, which is in no file.
absl::Status RedisEngine::KeepUsers(bool leads, MonoTime deadline) {
  NamedValues listed;
  if (own_users_.has_value()) {
    const absl::StatusOr<Reply> reply = Ask({"ACL", "LIST"}, deadline);
    if (!reply.ok() && RedisCode(reply.status()) != "NOPERM") return reply.status();
    if (reply.ok()) listed = ReadAclReply(*reply);
    if (OwnUsers(listed) != *own_users_) {
      Log(LogLevel::kWarn, "redis", "an ACL command has changed Mainstay's own users: restoring them");
      own_users_.reset();
    }
  }
  if (!own_users_.has_value() ||
      (leads && listed.count(FormatReplicationUser({data_.cluster_id, data_.epoch})) == 0)) {
    MAINSTAY_ASSIGN_OR_RETURN(const Endpoint own, Own());
    MAINSTAY_RETURN_IF_ERROR(SetOwnUser(kAgentUser, AgentRules(own.password), deadline));
    MAINSTAY_RETURN_IF_ERROR(SetOwnUser(kSpareUser, SpareRules(own.password), deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const std::string password, LoadPassword(options_.replication_password_file));
    MAINSTAY_RETURN_IF_ERROR(SetOwnUser(kPeerUser, PeerRules(password), deadline));
    if (leads) MAINSTAY_RETURN_IF_ERROR(KeepReplicationUser(data_.epoch, deadline));
    MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, Ask({"ACL", "LIST"}, deadline));
    listed = ReadAclReply(reply);
    own_users_ = OwnUsers(listed);
  }
  if (reviewed_ && users_.has_value()) user_drift_.Observe(listed, *users_);
  return absl::OkStatus();
}

NamedValues RedisEngine::OwnParameters(bool leads) {
  NamedValues out = {{"replica-read-only", "yes"},
                     {"replica-ignore-maxmemory", "yes"},
                     {"min-replicas-to-write", absl::StrCat(ActiveSettings().min_replicas)}};
  if (const std::optional<HostPort> announced = ParseHostPort(options_.db_address); announced.has_value()) {
    out["replica-announce-ip"] = announced->host;
    out["replica-announce-port"] = absl::StrCat(announced->port);
  }
  // A replica's masteruser proves the epoch of its link, so only a new link may set it (Attach).
  if (leads) {
    out["masteruser"] = out["masterauth"] = kNobody;
  } else if (!link_password_.empty()) {
    out["masterauth"] = link_password_;
  }
  return out;
}

absl::Status RedisEngine::CompareParameters(const NamedValues& own, MonoTime deadline) {
  const Command get = {"CONFIG", "GET", "*"};
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, AskAll({{"INFO", "server"}, get}, deadline));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, ParseInfo(replies[0].text));
  NamedValues values = ReadConfigReply(replies[1]);
  bool mended = false;
  for (const auto& [name, value] : own) {
    const auto now = values.find(name);
    if (now == values.end() || now->second == value) continue;
    if (value != kNobody)
      Log(LogLevel::kWarn, "redis", "a parameter that Mainstay manages was changed: restoring it",
          {{"name", name}});
    MAINSTAY_RETURN_IF_ERROR(Ask({"CONFIG", "SET", name, value}, deadline).status());
    mended = true;
  }
  if (mended) {
    MAINSTAY_ASSIGN_OR_RETURN(const Reply again, Ask(get, deadline));
    values = ReadConfigReply(again);
  }
  const absl::Status saved =
      config_drift_.Observe(info.server.value_or(ServerFacts{}).run_id, std::move(values));
  static LogLimiter limiter(std::chrono::minutes(10));
  if (uint64_t held = 0; !saved.ok() && limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "redis", "the server's parameters could not be saved: check the data volume",
        {{"error", saved}});
  return absl::OkStatus();
}

void RedisEngine::Upkeep(const Info& info, const shim::State& state, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  // Deleting the replication user disconnects the replicas.
  const int64_t replicas = info.replication->connected_replicas;
  if (replicas >= std::exchange(connected_replicas_, replicas) && now < next_upkeep_) return;
  // A server that somebody else promoted must not get replicas.
  const bool leads = info.replication->role == Role::kPrimary && IsKnownProcess(info) &&
                     data_.following == 0 && state.armed.has_value();
  absl::Status status = KeepUsers(leads, deadline);
  status.Update(CompareParameters(OwnParameters(leads), deadline));
  if (absl::IsCancelled(status)) return;
  if (IsDenied(status)) RestoreAgentUser(deadline);
  next_upkeep_ = now + kUpkeepInterval;
  upkeep_failures_ = status.ok() ? 0 : upkeep_failures_ + 1;
  drift_problems_ = user_drift_.Warnings();
  if (std::string changed = config_drift_.Warning(); !changed.empty())
    drift_problems_.push_back(std::move(changed));
  if (upkeep_failures_ > 1)
    drift_problems_.push_back(
        absl::StrCat("the server's users and parameters cannot be checked (", status.message(),
                     "). If the user mainstay-agent was changed, ACL LOAD restores it"));
}

// Whether somebody else has told the server whom to follow. The election undoes that.
bool RedisEngine::IsDiverted(const ReplicationFacts& r) const {
  return r.role == Role::kReplica && upstream_.has_value() &&
         *upstream_ != absl::StrCat(r.primary_host, ":", r.primary_port);
}

}  // namespace mainstay::engine::redis
