#include "lib/coordinator/fleet.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"
#include "lib/coordinator/same_name.h"

namespace mainstay::coordinator {
namespace {

// A hash of the fields whose change triggers a watch event. Ages, positions and the like change constantly
// and are left out.
uint64_t ShapeOf(const ClusterState& cluster, const std::string& plan_id) {
  v1::ClusterSummary summary = Summarize(cluster, plan_id);
  summary.clear_worst_lag_bytes();
  uint64_t sum = Fnv1a64(summary.SerializeAsString());
  for (const Member& m : cluster.members) {
    v1::AgentView view = View(cluster, m, MonoTime());
    view.clear_age();
    view.clear_position();
    view.clear_lease_margin();
    view.clear_lag_bytes();
    view.clear_disk();
    sum = Fnv1a64(view.SerializeAsString(), sum);
  }
  return sum;
}

}  // namespace

const Member* ClusterState::Find(const std::string& name) const {
  const auto it =
      std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.name == name; });
  return it == members.end() ? nullptr : &*it;
}

std::optional<ClusterKey> Fleet::ClusterOf(const std::string& address) const {
  const auto it = agents_.find(address);
  if (it == agents_.end() || it->second.status == nullptr) return std::nullopt;
  return it->second.key;
}

void Fleet::Mark(const ClusterKey& key, Cluster* cluster) {
  if (cluster->changed != 0) order_.erase(cluster->changed);
  cluster->changed = ++serial_;
  order_[serial_] = key;
}

// Call after the cluster may have changed.
void Fleet::Touch(const ClusterKey& key) {
  const auto it = clusters_.find(key);
  if (it == clusters_.end()) return;
  if (it->second.addresses.empty()) {
    order_.erase(it->second.changed);
    clusters_.erase(it);
    ++serial_;  // makes watchers check for removed clusters
    return;
  }
  if (!std::exchange(it->second.heard, true)) heard_.push_back(key);
}

void Fleet::Settle(MonoTime now) {
  for (const ClusterKey& key : std::exchange(heard_, {})) {
    const auto it = clusters_.find(key);
    if (it == clusters_.end() || !std::exchange(it->second.heard, false)) continue;
    const uint64_t shape = ShapeOf(Now(key, now), it->second.plan_id);
    if (shape == it->second.shape && it->second.changed != 0) continue;
    it->second.shape = shape;
    Mark(key, &it->second);
  }
}

void Fleet::Move(Agent* agent, const ClusterKey& key) {
  const ClusterKey before = std::exchange(agent->key, key);
  if (const auto it = clusters_.find(before); it != clusters_.end() && before != key) {
    it->second.addresses.erase(agent->address);
    Touch(before);
  }
  clusters_[key].addresses.insert(agent->address);
  Touch(key);
}

// Assigns each agent that reports this cluster name to its cluster.
void Fleet::Place(const ClusterKey& name) {
  const auto named = named_.find(name);
  if (named == named_.end()) return;
  std::vector<const Agent*> agents;
  for (const std::string& address : named->second) agents.push_back(&agents_.at(address));
  // In a Kubernetes namespace a name identifies one lock, and so one cluster.
  std::vector<std::vector<const Agent*>> groups = {agents};
  if (name.ns.empty()) groups = SplitByCluster(agents);
  for (size_t i = 0; i < groups.size(); ++i) {
    ClusterKey key = name;
    // Upper case cannot collide with a Kubernetes namespace.
    if (groups.size() > 1)
      key.ns = i < 26 ? std::string(1, static_cast<char>('A' + i)) : absl::StrCat("Z", i);
    for (const Agent* agent : groups[i]) Move(&agents_.at(agent->address), key);
    clusters_.at(key).namesake = groups.size() > 1;
  }
}

void Fleet::AddAgent(const std::string& address, const std::string& ns) {
  const auto [it, fresh] = agents_.try_emplace(address);
  if (!fresh) return;
  it->second.address = address;
  it->second.ns = ns;
  unheard_.insert(address);
  ++untried_;
}

void Fleet::Lost(const std::string& address) {
  const auto it = agents_.find(address);
  if (it == agents_.end()) return;
  const Agent gone = std::move(it->second);
  if (gone.link == v1::AGENT_LINK_CONNECTING) --untried_;
  unheard_.erase(gone.address);
  agents_.erase(it);
  if (gone.status == nullptr) return;
  clusters_[gone.key].addresses.erase(address);
  Touch(gone.key);
  Unname({gone.ns, gone.status->cluster()}, address);
}

void Fleet::Unname(const ClusterKey& name, const std::string& address) {
  named_[name].erase(address);
  if (named_[name].empty()) named_.erase(name);
  Place(name);
}

void Fleet::OnStatus(const std::string& address, std::shared_ptr<const v1::Status> status, MonoTime now) {
  const auto it = agents_.find(address);
  if (it == agents_.end() || status->cluster().empty() || status->member().empty()) return;
  Agent& agent = it->second;
  if (agent.link == v1::AGENT_LINK_CONNECTING) --untried_;
  const std::shared_ptr<const v1::Status> before = std::exchange(agent.status, std::move(status));
  if (before == nullptr) unheard_.erase(address);
  const bool up = std::exchange(agent.link, v1::AGENT_LINK_UP) == v1::AGENT_LINK_UP;
  agent.problem.clear();
  agent.heard_at = now;
  const ClusterKey name{agent.ns, agent.status->cluster()};
  const bool renamed = before != nullptr && before->cluster() != name.name;
  if (renamed) Unname({agent.ns, before->cluster()}, address);
  if (before != nullptr && !renamed && up && !ClusterIdentityChanged(*before, *agent.status))
    return Touch(agent.key);
  named_[name].insert(address);
  Place(name);
}

void Fleet::Failed(const std::string& address, const std::string& problem) {
  const auto it = agents_.find(address);
  if (it == agents_.end()) return;
  Agent& agent = it->second;
  if (agent.link == v1::AGENT_LINK_CONNECTING) --untried_;
  const bool was_up = std::exchange(agent.link, v1::AGENT_LINK_DOWN) == v1::AGENT_LINK_UP;
  agent.problem = problem;
  if (agent.status == nullptr) return;
  was_up ? Place({agent.ns, agent.status->cluster()}) : Touch(agent.key);
}

void Fleet::SetPlan(const ClusterKey& key, const std::string& plan_id) {
  const auto it = clusters_.find(key);
  if (it == clusters_.end() || std::exchange(it->second.plan_id, plan_id) == plan_id) return;
  Mark(key, &it->second);
}

// A coordinator that has just started does not know all clusters yet, so it can answer neither "no such
// cluster" nor "the only one".
absl::Status Fleet::TooEarly() const {
  return absl::UnavailableError(
      untried_ > 0 ? "this coordinator has not reached every agent yet; try again in a second"
                   : "this coordinator has not reached any agent; `mainstay clusters` shows those it "
                     "discovered, and their problems");
}

absl::StatusOr<ClusterKey> Fleet::Resolve(const v1::ClusterRef& ref) const {
  if (ref.name().empty()) {
    if (untried_ > 0 || clusters_.empty()) return TooEarly();
    if (clusters_.size() == 1 && ref.namespace_().empty()) return clusters_.begin()->first;
    return absl::InvalidArgumentError(
        absl::StrCat("cluster: which one? ", clusters_.size(), " are known; `mainstay clusters` lists them"));
  }
  std::vector<std::string> found;
  ClusterKey key;
  for (const auto& [k, cluster] : clusters_) {
    if (k.name != ref.name() || (!ref.namespace_().empty() && k.ns != ref.namespace_())) continue;
    found.push_back(k.ToString());
    key = k;
  }
  if (found.size() == 1) return key;
  // Commands read the cluster before they change it, so this is the only error that their user sees.
  if (const std::string why = found.empty() ? "" : DescribeNameConflict(ref.name()); !why.empty())
    return absl::InvalidArgumentError(absl::StrCat(why, ". To look at one: --cluster ", found[0]));
  if (found.size() > 1)
    return absl::InvalidArgumentError(absl::StrCat("cluster ", Cut(ref.name(), 64),
                                                   " exists more than once: ", absl::StrJoin(found, ", "),
                                                   "; name one of these"));
  if (untried_ > 0 || clusters_.empty()) return TooEarly();
  return absl::NotFoundError(absl::StrCat("no cluster ", Cut(ref.namespace_(), 64),
                                          ref.namespace_().empty() ? "" : "/", Cut(ref.name(), 64),
                                          " is known; `mainstay clusters` lists them"));
}

bool Fleet::HasNameConflict(const ClusterKey& key) const {
  const auto it = clusters_.find(key);
  return it != clusters_.end() && it->second.namesake;
}

// Why changes to clusters with this name are refused; "" if the name is not shared.
std::string Fleet::DescribeNameConflict(const std::string& name) const {
  std::vector<std::string> alike, silent;
  for (const auto& [key, cluster] : clusters_) {
    if (key.name != name || !cluster.namesake) continue;
    alike.push_back(key.ToString());
    const bool heard = std::any_of(cluster.addresses.begin(), cluster.addresses.end(),
                                   [&](const auto& a) { return agents_.at(a).link == v1::AGENT_LINK_UP; });
    if (!heard) silent.push_back(key.ToString());
  }
  if (alike.empty()) return "";
  return absl::StrCat(absl::StrJoin(alike, " and "),
                      " are different clusters of one name: changes are refused,",
                      " because they could hit the wrong one. Run a coordinator for each, or ask an agent ",
                      "itself (--address)",
                      silent.empty() ? ""
                                     : absl::StrCat(". If ", absl::StrJoin(silent, ", "),
                                                    " is gone for good, restart this coordinator"));
}

absl::StatusOr<ClusterKey> Fleet::ResolveForChange(const v1::ClusterRef& ref) const {
  absl::StatusOr<ClusterKey> key = Resolve(ref);
  const bool unclear = key.ok() ? HasNameConflict(*key) : absl::IsInvalidArgument(key.status());
  if (const std::string why = unclear ? DescribeNameConflict(key.ok() ? key->name : ref.name()) : "";
      !why.empty())
    return absl::FailedPreconditionError(why);
  // An agent that has not reported yet may belong to another cluster with this name.
  if (key.ok() && key->ns.empty() && untried_ > 0) return TooEarly();
  return key;
}

std::vector<ClusterKey> Fleet::Keys() const {
  std::vector<ClusterKey> out;
  out.reserve(clusters_.size());
  for (const auto& [key, cluster] : clusters_) out.push_back(key);
  return out;
}

std::vector<ClusterKey> Fleet::ChangedAfter(uint64_t since, size_t limit, uint64_t* upto) const {
  std::vector<ClusterKey> out;
  *upto = serial_;
  for (auto it = order_.upper_bound(since); it != order_.end(); ++it) {
    if (out.size() == limit) {
      *upto = std::prev(it)->first;
      break;
    }
    out.push_back(it->second);
  }
  return out;
}

absl::StatusOr<v1::ListClustersReply> Fleet::List(const v1::ListClustersRequest& request,
                                                  MonoTime now) const {
  if (request.page_size() < 0 || request.page_size() > kMaxPage)
    return absl::InvalidArgumentError(
        absl::StrCat("page_size = ", request.page_size(), " is out of bounds; give 1 to ", kMaxPage));
  const int size = request.page_size() == 0 ? 100 : request.page_size();
  auto it = clusters_.begin();
  if (!request.page_token().empty()) {
    const std::pair<std::string, std::string> at =
        absl::StrSplit(request.page_token(), absl::MaxSplits('/', 1));
    it = clusters_.upper_bound({at.first, at.second});
  }
  v1::ListClustersReply out;
  size_t bytes = 0;
  for (; it != clusters_.end(); ++it) {
    const ClusterKey& key = it->first;
    if (!request.namespace_().empty() && key.ns != request.namespace_()) continue;
    v1::ClusterSummary summary = Summary(key, now);
    if (!request.engine().empty() && summary.engine() != request.engine()) continue;
    bytes += summary.ByteSizeLong();
    if (out.clusters_size() == size || (bytes > kMaxPageBytes && out.clusters_size() > 0)) {
      const v1::ClusterRef& last = out.clusters(out.clusters_size() - 1).cluster();
      out.set_next_page_token(absl::StrCat(last.namespace_(), "/", last.name()));
      break;
    }
    *out.add_clusters() = std::move(summary);
  }
  out.set_incomplete(untried_ > 0);
  if (!request.page_token().empty()) return out;
  for (const std::string& address : unheard_) {
    if (out.unheard_size() == kMaxUnheard) break;
    const Agent& agent = agents_.at(address);
    v1::AgentView* view = out.add_unheard();
    view->set_address(address);
    view->set_link(agent.link);
    view->set_problem(agent.problem);
  }
  return out;
}

// ---- watching ----

bool Cursor::Wanted(const ClusterKey& key) const {
  const v1::ClusterRef& ref = request_.cluster();
  return !request_.has_cluster() ||
         (key.name == ref.name() && (ref.namespace_().empty() || key.ns == ref.namespace_()));
}

std::vector<v1::ClusterEvent> Cursor::Next(Fleet& fleet, MonoTime now, size_t limit) {
  fleet.Settle(now);
  std::vector<v1::ClusterEvent> out;
  if (synced_at_ == 0) synced_at_ = std::max<uint64_t>(1, fleet.serial());
  uint64_t upto = since_;
  const bool changed = fleet.serial() != since_;
  for (const ClusterKey& key : fleet.ChangedAfter(since_, limit, &upto)) {
    if (!Wanted(key)) continue;
    v1::ClusterEvent& event = out.emplace_back();
    *event.mutable_summary() = fleet.Summary(key, now);
    if (request_.members()) {
      for (v1::AgentView& view : fleet.Members(key, now)) *event.add_members() = std::move(view);
    }
    told_.insert(key);
  }
  since_ = upto;
  for (auto it = told_.begin(); changed && it != told_.end();) {
    if (fleet.Has(*it)) {
      ++it;
      continue;
    }
    v1::ClusterEvent& event = out.emplace_back();
    event.set_gone(true);
    event.mutable_summary()->mutable_cluster()->set_namespace_(it->ns);
    event.mutable_summary()->mutable_cluster()->set_name(it->name);
    it = told_.erase(it);
  }
  if (!synced_ && (since_ >= synced_at_ || fleet.serial() == since_)) {
    synced_ = true;
    out.emplace_back().set_synced(true);
  }
  return out;
}

}  // namespace mainstay::coordinator
