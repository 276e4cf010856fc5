// Cluster formation: which node creates the cluster, and how a lost cluster plan is rebuilt.
#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

std::vector<std::string> Unheard(const View& v) {
  std::vector<std::string> out;
  for (const MemberFacts& f : v.members)
    if (!f.heard) out.push_back(f.name);
  return out;
}

std::vector<std::string> WithData(const View& v) {
  std::vector<std::string> out;
  for (const MemberFacts& f : v.members)
    if (f.heard && !f.blank) out.push_back(f.name);
  return out;
}

// A running cluster, as its ready members see it.
struct RunningCluster {
  size_t ready = 0;
  std::vector<std::string> nodes;
};

std::map<std::string, RunningCluster> ClustersOf(const View& v) {
  std::map<std::string, RunningCluster> out;
  for (const MemberFacts& f : v.members) {
    if (!f.ready() || f.cluster_id.empty()) continue;
    RunningCluster& seen = out[f.cluster_id];
    ++seen.ready;
    for (const std::string& n : f.nodes)
      if (!Contains(seen.nodes, n)) seen.nodes.push_back(n);
  }
  return out;
}

// Rebuilds the plan from a running cluster. Work in progress is forgotten: repairs start over and the token
// is dropped (none is granted until all members are healthy).
ClusterPlan Adopted(const View& v, const std::string& id, const RunningCluster& seen, int64_t epoch) {
  ClusterPlan out;
  out.epoch = epoch;
  out.cluster_id = id;
  for (const MemberFacts& f : v.members) {
    if (!Contains(seen.nodes, f.node)) continue;
    MemberEntry e{.name = f.name, .node = f.node};
    // Other disks stay unknown: a blank member has lost its disk; one with data is recorded once ready.
    if (f.heard && !f.blank && (f.cluster_id == id || f.marker == id)) e.disk = f.disk;
    if (f.ready() && f.cluster_id == id) e.start = f.start;
    out.members.push_back(std::move(e));
  }
  std::sort(out.members.begin(), out.members.end(),
            [](const auto& a, const auto& b) { return a.name < b.name; });
  out.rebalance_due = true;
  return out;
}

Step Propose(const View& v, int64_t epoch, const char* row) {
  ClusterPlan next;
  next.epoch = epoch;
  next.bootstrap = Bootstrap{.name = v.self, .disk = v.Find(v.self)->disk, .nonce = v.nonce};
  return Record(
      row,
      absl::StrCat("no member has data: ", v.self, " will create the cluster once all have confirmed that"),
      std::move(next));
}

}  // namespace

Step PlanFromScratch(const View& view, int64_t epoch) {
  const std::vector<std::string> unheard = Unheard(view);
  const std::map<std::string, RunningCluster> clusters = ClustersOf(view);
  if (!clusters.empty()) {
    const auto best = std::max_element(clusters.begin(), clusters.end(), [](const auto& a, const auto& b) {
      return std::make_pair(a.second.ready, a.second.nodes.size()) <
             std::make_pair(b.second.ready, b.second.nodes.size());
    });
    if (!unheard.empty() && best->second.ready * 2 <= view.members.size())
      return Wait("adopt.wait",
                  absl::StrCat("a cluster is running, but no cluster plan is stored: waiting for ",
                               absl::StrJoin(unheard, ", "), ", which may belong to a larger one"));
    return Record(
        "adopt",
        absl::StrCat("no cluster plan is stored; adopting the running cluster ", best->first, " (",
                     best->second.ready, best->second.ready == 1 ? " member ready)" : " members ready)"),
        Adopted(view, best->first, best->second, epoch));
  }
  const std::vector<std::string> data = WithData(view);
  if (!data.empty())
    return Wait("adopt.boot", absl::StrCat("no cluster plan is stored, and ", absl::StrJoin(data, ", "),
                                           " have data: waiting until they are up. ", BootPlan(view)));
  if (!unheard.empty())
    return Wait(
        "found.wait",
        absl::StrCat("no cluster is created until every member has reported an empty disk; unreachable: ",
                     absl::StrJoin(unheard, ", ")));
  if (view.Find(view.self) == nullptr)
    return Wait(
        "found.stranger",
        "this member is not listed in the configuration, so it creates no cluster; add it to `members`");
  return Propose(view, epoch, "found.propose");
}

Step PlanBootstrap(const PlanContext& c) {
  if (!c.m.bootstrap) return PlanFromScratch(c.v, c.v.epoch);
  const Bootstrap& fo = *c.m.bootstrap;
  const MemberFacts* f = c.v.Find(fo.name);
  const bool blank_elsewhere = f == nullptr || (f->heard && f->blank && f->disk != fo.disk);
  const std::vector<std::string> data = WithData(c.v);
  if (!fo.confirmed || blank_elsewhere) {
    // No member has acted on the proposal yet, or the seed node has lost its disk.
    if (!data.empty() || blank_elsewhere) return PlanFromScratch(c.v, c.v.epoch);
    for (const MemberFacts& m : c.v.members) {
      if (m.heard && m.seen_bootstrap == fo.nonce) continue;
      return Wait("found.seen",
                  absl::StrCat("waits until ", m.name, " has seen which member creates the cluster"));
    }
    const std::string obstacle = TlsObstacle(c.v);
    if (!obstacle.empty() && c.s.tls_required)
      return Wait("found.tls", absl::StrCat("no cluster is created, because TLS is required and ", obstacle));
    ClusterPlan next = c.m;
    if (obstacle.empty()) next.tls = true;
    next.bootstrap->confirmed = true;
    return Record(
        "found.confirm",
        absl::StrCat("all members have confirmed that they have no data: ", fo.name, " creates the cluster"),
        std::move(next));
  }
  if (f == nullptr || !f->ready() || f->cluster_id.empty() || f->disk != fo.disk)
    return Wait("found.boot", absl::StrCat(fo.name, " creates the cluster; the others wait until it is up"));
  ClusterPlan next;
  next.epoch = c.m.epoch;
  next.cluster_id = f->cluster_id;
  next.tls = c.m.tls;
  next.members.push_back({.name = f->name, .node = f->node, .disk = f->disk, .start = f->start});
  return Record("found.done", absl::StrCat(fo.name, " bootstrapped cluster ", f->cluster_id),
                std::move(next));
}

}  // namespace mainstay::rabbitmq::cluster
