#include "agent/ctl/risks.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/engine/description.h"
#include "lib/problem/cluster.h"
#include "lib/problem/rabbitmq.h"

namespace mainstay::ctl {
namespace {

// RabbitMQ: reports each broker that does not serve, or whose last start failed.
void AddBrokerRisks(const Cluster& cluster, problem::List* out) {
  for (const auto& [name, known] : cluster.members) {
    if (known.own == nullptr || known.own->broker().state() == "running") continue;
    out->push_back(
        {known.own->broker().state() == "blocked" ? &problem::kBrokerBlocked : &problem::kUnhealthy, name,
         absl::StrCat(name, " is not healthy: ", known.own->broker().sentence())});
  }
  // Only the maintenance leader examines the queues, and the others may name one that has restarted since.
  const auto leader = cluster.members.find(cluster.leader);
  if (leader != cluster.members.end() && leader->second.own != nullptr &&
      leader->second.own->leader() != cluster.leader)
    out->push_back({&problem::kQueuesUnknown, cluster.leader,
                    "the maintenance leader is changing, so the state of the queues is not known", true});
}

// Replicas that stream may still be unable to take over, for example until they are synchronous.
void AddLeadersFailoverObstacle(const Cluster& cluster, problem::List* out) {
  const auto leader = cluster.members.find(cluster.leader);
  if (leader == cluster.members.end() || leader->second.own == nullptr) return;
  if (leader->second.own->paused()) return;  // has its own warning, which may be silenced
  for (const v1::Problem& p : leader->second.own->problems()) {
    if (p.id() == problem::kNoFailover.id) out->push_back({&problem::kNoFailover, cluster.leader, p.text()});
  }
}

void AddReplicaRisks(const Cluster& cluster, problem::List* out) {
  size_t others = 0, able = 0;
  for (const auto& [name, known] : cluster.members) {
    if (name == cluster.leader) {
      if (StateText(known) == "saturated")
        out->push_back({&problem::kSaturated, name,
                        absl::StrCat(name, " is saturated: new clients may wait or be refused")});
      continue;
    }
    if (StateText(known) == "held") continue;
    ++others;
    if (known.row.no_failover() || known.own == nullptr) continue;  // no answer is a warning
    const std::string state = StateText(known);
    if (state == "streaming") {
      ++able;
    } else {
      out->push_back({state == "saturated" ? &problem::kSaturated : &problem::kUnhealthy, name,
                      absl::StrCat(name, " could not take over now: ", state,
                                   known.row.detail().empty() ? "" : ", ", known.row.detail())});
    }
  }
  if (able > 0) {
    AddLeadersFailoverObstacle(cluster, out);
  } else if (others > 0) {
    out->push_back(
        {&problem::kNoFailover, cluster.leader,
         cluster.follows()
             ? "no member could take over: the next failure of the standby leader stops the stream "
               "from the source"
             : "no member could take over: the next failure of the primary stops writes"});
  }
}

// A Redis primary refuses a restart: its data are in memory.
std::string HowToRestart(const Cluster& cluster, const std::string& name) {
  const std::string restart = absl::StrCat("`mainstay restart ", name, "`");
  if (name != cluster.leader || !engine::Describe(cluster.best->engine()).volatile_data)
    return "run " + restart;
  if (cluster.members.size() > 1) return "run `mainstay switchover`, then " + restart;
  return "restart its container, which keeps the data only if `save` or `appendonly` is on";
}

}  // namespace

problem::List OwnRisks(const Cluster& cluster) {
  problem::List out;
  if (cluster.best == nullptr) return out;
  if (cluster.best->has_broker()) {
    AddBrokerRisks(cluster, &out);
  } else {
    AddReplicaRisks(cluster, &out);
  }
  for (const auto& [name, known] : cluster.members) {
    if (known.own == nullptr) continue;
    if (const auto& pending = known.own->database().pending_restart(); !pending.empty()) {
      out.push_back({&problem::kRestartPending, name,
                     absl::StrCat(name, " runs with other settings than its next start will bring: ",
                                  absl::StrJoin(pending, ", "), "; ", HowToRestart(cluster, name))});
    }
  }
  return out;
}

std::vector<std::string> Risks(const Cluster& cluster) {
  std::vector<std::string> out;
  for (const problem::Problem& risk : OwnRisks(cluster)) {
    if (!cluster.Silences(risk)) out.push_back(risk.detail);
  }
  for (const auto& [name, known] : cluster.members) {
    if (known.own == nullptr) continue;
    for (const std::string& risk : known.own->risks()) out.push_back(absl::StrCat(name, ": ", risk));
  }
  return out;
}

}  // namespace mainstay::ctl
