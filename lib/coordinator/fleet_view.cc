// A cluster's health (ok, degraded, no_leader) and summary, from its agents' latest reports.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/coordinator/fleet.h"
#include "lib/coordinator/upgrade_members.h"

namespace mainstay::coordinator {
namespace {

using google::protobuf::util::TimeUtil;

Duration ToDuration(const google::protobuf::Duration& d) {
  return Duration(TimeUtil::DurationToNanoseconds(d));
}

// A member's lag as the primary reports it, or else as the member does.
bool LagOf(const ClusterState& cluster, const Member& member, uint64_t* lag) {
  if (cluster.leader == &member) return false;
  for (const Member* teller : {cluster.leader, &member}) {
    const v1::Status* status = teller == nullptr ? nullptr : teller->status();
    if (status == nullptr) continue;
    for (const v1::MemberStatus& row : status->members()) {
      if (row.name() != member.name || !row.has_lag_bytes()) continue;
      *lag = row.lag_bytes();
      return true;
    }
  }
  return false;
}

// The member's problem; "" if it is healthy.
std::string Trouble(const ClusterState& cluster, const Member& m) {
  if (!m.up()) return absl::StrCat(m.name, m.status() == nullptr ? " has never reported" : " is unreachable");
  const v1::Status& s = *m.status();
  if (s.fenced())
    return absl::StrCat(m.name, " is fenced; `mainstay unfence ", m.name, "` lets it start again");
  if (IsHeld(s)) return "";
  if (!cluster.description().has_primary) {
    if (s.broker().ready()) return "";
    return absl::StrCat(m.name, " is ", s.broker().state().empty() ? "not ready" : s.broker().state());
  }
  if (s.database().state() != v1::DB_STATE_RUNNING)
    return absl::StrCat("the database of ", m.name, " is not running");
  if (s.database().verdict() == v1::VERDICT_HUNG) return absl::StrCat("the database of ", m.name, " hangs");
  if (cluster.leader != &m && s.database().streaming_from().empty())
    return absl::StrCat(m.name, " is not streaming");
  return "";
}

std::string SourceTrouble(const ClusterState& cluster) {
  if (!cluster.following || cluster.leader == nullptr) return "";
  const v1::SourceStatus& source = cluster.leader->status()->source();
  if (source.handed_over()) return "it has handed over, and waits for the promotion of the source";
  return source.streaming() ? "" : absl::StrCat(cluster.leader->name, " is not streaming from the source");
}

std::string SyncTrouble(const ClusterState& cluster) {
  if (cluster.leader == nullptr || cluster.following || !cluster.description().has_primary) return "";
  const v1::DurabilityStatus& d = cluster.leader->status()->durability();
  const int goal = SyncGoal(cluster);
  if (d.wished() != d.in_force() && (goal > 0 || d.wished() == v1::DURABILITY_ASYNC))
    return "the durability in force is not the requested one";
  if (d.sync_k() < goal) return absl::StrCat("writes wait for ", d.sync_k(), " of ", goal, " replicas");
  return "";
}

void AssessHealth(const ClusterState& cluster, v1::ClusterSummary* out) {
  const bool heard =
      std::any_of(cluster.members.begin(), cluster.members.end(), [](const Member& m) { return m.up(); });
  if (!heard) {
    out->set_health(v1::CLUSTER_HEALTH_UNKNOWN);
    out->set_problem("none of its agents is reachable");
    return;
  }
  if (cluster.leader == nullptr && cluster.description().has_primary) {
    out->set_health(v1::CLUSTER_HEALTH_NO_LEADER);
    out->set_problem(absl::StrCat("no reachable member is the ", cluster.leader_word(),
                                  "; run `mainstay why` for the reason"));
    return;
  }
  std::string problem;
  for (const Member& m : cluster.members) {
    if (problem.empty()) problem = Trouble(cluster, m);
  }
  if (problem.empty()) problem = SourceTrouble(cluster);
  if (problem.empty()) problem = SyncTrouble(cluster);
  if (problem.empty()) problem = cluster.problem;
  out->set_health(problem.empty() ? v1::CLUSTER_HEALTH_OK : v1::CLUSTER_HEALTH_DEGRADED);
  out->set_problem(problem);
}

// Chooses between two agents that claim to be the same member: the one that is up, then the latest to report.
bool Better(const Agent& a, const Agent& b) {
  const bool up = a.link == v1::AGENT_LINK_UP;
  if (up != (b.link == v1::AGENT_LINK_UP)) return up;
  return a.heard_at > b.heard_at;
}

void FindLeader(ClusterState* out, MonoTime now) {
  for (const Member& m : out->members) {
    if (m.status() != nullptr) out->epoch = std::max(out->epoch, m.status()->epoch());
  }
  for (const Member& m : out->members) {
    if (m.status() == nullptr) continue;
    out->engine = m.status()->engine();
    out->paused = out->paused || (m.up() && m.status()->epoch() == out->epoch && m.status()->paused());
    if (!out->description().has_primary) {
      if (m.up() && out->leader == nullptr) out->leader = out->Find(m.status()->leader());
    } else if (m.status()->epoch() == out->epoch && Leads(*m.agent, now)) {
      out->leader = &m;
    }
  }
}

// Each promotion and demotion begins an epoch, so only members of the highest one know.
void FindSource(ClusterState* out) {
  const Member* teller = out->leader;
  for (const Member& m : out->members) {
    if (teller == nullptr && m.status() != nullptr && m.status()->epoch() == out->epoch) teller = &m;
  }
  if (teller == nullptr || teller->status() == nullptr || !teller->status()->source().following()) return;
  out->following = true;
  out->source = teller->status()->source().address();
}

}  // namespace

bool Leads(const Agent& agent, MonoTime now) {
  if (agent.link != v1::AGENT_LINK_UP || agent.status == nullptr) return false;
  const v1::Status& s = *agent.status;
  if (!IsLeader(s.role())) return false;
  if (s.paused()) return true;  // a pause prevents failover, even if the lease has expired
  return s.lock().has_remaining() && ToDuration(s.lock().remaining()) > now - agent.heard_at;
}

int SyncGoal(const ClusterState& cluster) {
  if (cluster.leader == nullptr || cluster.following || !cluster.description().has_primary) return 0;
  const v1::Status& s = *cluster.leader->status();
  if (s.durability().wished() == v1::DURABILITY_ASYNC ||
      s.durability().wished() == v1::DURABILITY_UNSPECIFIED)
    return 0;
  const auto can = [&](const Member& m) {
    return &m != cluster.leader && m.up() && !m.status()->fenced() && !IsHeld(*m.status()) &&
           std::none_of(s.members().begin(), s.members().end(), [&](const v1::MemberStatus& row) {
             return row.name() == m.name && row.no_failover();
           });
  };
  const auto there = std::count_if(cluster.members.begin(), cluster.members.end(), can);
  return std::min(s.durability().sync_count(), static_cast<int32_t>(there));
}

ClusterState Fleet::Now(const ClusterKey& key, MonoTime now) const {
  ClusterState out;
  out.key = key;
  const auto it = clusters_.find(key);
  if (it == clusters_.end()) return out;
  if (it->second.namesake) out.problem = "another cluster has the same name, so changes are refused";
  std::map<std::string, Member> members;
  for (const std::string& address : it->second.addresses) {
    const Agent& agent = agents_.at(address);
    Member& m = members[agent.status->member()];
    if (m.agent == nullptr || Better(agent, *m.agent)) m = {agent.status->member(), &agent, address};
  }
  std::map<std::string, Member> others;
  for (const auto& [name, m] : members) {
    for (const v1::MemberStatus& row : m.status()->members()) {
      if (members.count(row.name()) == 0) others[row.name()] = {row.name(), nullptr, row.peer_address()};
    }
  }
  for (auto& [name, m] : members) out.members.push_back(std::move(m));
  for (auto& [name, m] : others) out.members.push_back(std::move(m));
  FindLeader(&out, now);
  FindSource(&out);
  return out;
}

v1::ClusterSummary Fleet::Summary(const ClusterKey& key, MonoTime now) const {
  const auto it = clusters_.find(key);
  return Summarize(Now(key, now), it == clusters_.end() ? "" : it->second.plan_id);
}

std::vector<v1::AgentView> Fleet::Members(const ClusterKey& key, MonoTime now) const {
  const ClusterState cluster = Now(key, now);
  std::vector<v1::AgentView> out;
  for (const Member& m : cluster.members) out.push_back(View(cluster, m, now));
  return out;
}

v1::ClusterSummary Summarize(const ClusterState& cluster, const std::string& plan_id) {
  v1::ClusterSummary out;
  out.mutable_cluster()->set_namespace_(cluster.key.ns);
  out.mutable_cluster()->set_name(cluster.key.name);
  out.set_engine(cluster.engine);
  AssessHealth(cluster, &out);
  out.set_leader(cluster.leader_name());
  out.set_epoch(cluster.epoch);
  out.set_members(static_cast<int32_t>(cluster.members.size()));
  out.set_members_up(static_cast<int32_t>(
      std::count_if(cluster.members.begin(), cluster.members.end(), [](const Member& m) { return m.up(); })));
  out.set_paused(cluster.paused);
  out.set_following(cluster.following);
  out.set_source(cluster.source);
  for (const Member& m : cluster.members) {
    uint64_t lag = 0;
    if (LagOf(cluster, m, &lag)) out.set_worst_lag_bytes(std::max(out.worst_lag_bytes(), lag));
  }
  out.set_plan_id(plan_id);
  if (cluster.leader != nullptr && cluster.leader->status()->has_upgrade()) {
    *out.mutable_upgrade() = cluster.leader->status()->upgrade();
    out.mutable_upgrade()->clear_undo_remaining();  // or each report would count as a change
  }
  return out;
}

v1::AgentView View(const ClusterState& cluster, const Member& member, MonoTime now) {
  v1::AgentView out;
  out.set_member(member.name);
  out.set_address(member.address);
  if (member.agent == nullptr) {
    out.set_problem("this coordinator has not discovered its agent; only other members report it");
    return out;
  }
  const Agent& agent = *member.agent;
  out.set_link(agent.link);
  out.set_problem(agent.problem);
  const v1::Status& s = *agent.status;
  const Duration age = now.is_past() ? Duration() : now - agent.heard_at;
  *out.mutable_age() = TimeUtil::NanosecondsToDuration(age.count());
  out.set_role(s.role());
  out.set_state(s.database().state());
  out.set_epoch(s.epoch());
  out.set_leader(s.leader());
  out.mutable_position()->set_offset(s.database().offset());
  out.mutable_position()->set_timeline(s.database().timeline());
  if (uint64_t lag = 0; LagOf(cluster, member, &lag)) out.set_lag_bytes(lag);
  *out.mutable_durability() = s.durability();
  if (s.lock().has_remaining()) *out.mutable_lease_margin() = s.lock().remaining() - out.age();
  out.set_agent_version(s.agent_version());
  out.set_database_version(s.database().version());
  if (s.has_last_decision()) *out.mutable_last_decision() = s.last_decision();
  for (const std::string& w : s.warnings()) out.add_warnings(w);
  out.set_fenced(s.fenced());
  out.set_held(IsHeld(s));
  for (const std::string& p : s.database().pending_restart()) out.add_pending_restart(p);
  if (s.has_disk()) *out.mutable_disk() = s.disk();
  return out;
}

}  // namespace mainstay::coordinator
