// Admin requests: a forced boot (`mainstay failover`) and a new cluster (`mainstay reinit`). Member removal
// is in plan_removal.cc.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

Step Accept(const char* row, std::string sentence, ClusterPlan next) {
  Step out = Record(row, std::move(sentence), std::move(next));
  out.answers = true;
  return out;
}

// With Khepri a forced boot makes `name` a cluster of its own. A majority of the others would form a second
// cluster with their old data, so they must rejoin as new members with blank disks.
void GoOnAlone(const PlanContext& c, const std::string& name, ClusterPlan* next) {
  for (const MemberEntry& e : c.m.members) {
    if (e.name == name) continue;
    const MemberFacts* f = c.Facts(e);
    if (!e.disk.empty()) next->forgotten.push_back({e.name, e.disk});
    if (f != nullptr && f->heard && !f->blank && f->disk != e.disk)
      next->forgotten.push_back({e.name, f->disk});
  }
  const size_t most = kMaxForgotten;
  if (next->forgotten.size() > most)
    next->forgotten.erase(next->forgotten.begin(), next->forgotten.end() - static_cast<ptrdiff_t>(most));
  std::erase_if(next->members, [&](const MemberEntry& e) { return e.name != name; });
  next->repair.reset();
  next->removal.reset();
  next->token.reset();
}

Step AskForceBoot(const PlanContext& c, const Request& r) {
  const MemberFacts* f = c.v.Find(r.name);
  if (r.confirm != c.m.cluster_id)
    return Refuse(
        absl::StrCat("the request does not match the current cluster id; check `mainstay status`, then run "
                     "`mainstay failover ",
                     r.name, " --accept-loss` again"));
  if (c.m.Find(r.name) == nullptr || f == nullptr || !f->heard || f->blank)
    return Refuse(absl::StrCat(r.name, " is not a reachable member with data"));
  for (const MemberFacts& o : c.v.members)
    if (o.ready() && !o.minority)
      return Refuse(absl::StrCat(o.name, " is ready: a forced boot is not needed"));
  ClusterPlan next = c.m;
  next.force_boot = NamedDisk{f->name, f->disk};
  if (f->khepri) GoOnAlone(c, f->name, &next);
  return Accept("force_boot",
                absl::StrCat(f->name, " starts without waiting for other members (forced boot)"),
                std::move(next));
}

Step AskReinitialize(const PlanContext& c, const Request& r) {
  if (r.confirm != c.m.cluster_id)
    return Refuse(
        absl::StrCat("the request does not match the current cluster id; check `mainstay status`, then run "
                     "`mainstay reinit ",
                     c.v.self, "` again"));
  for (const MemberFacts& f : c.v.members)
    if (!f.heard || !f.blank)
      return Refuse(absl::StrCat(f.name, f.heard ? " has data" : " does not answer",
                                 ": a new cluster is created only when no member has data"));
  ClusterPlan next;
  next.epoch = c.m.epoch;
  return Accept("reinitialize",
                absl::StrCat("cluster ", c.m.cluster_id, " is abandoned on request; a new one is created"),
                std::move(next));
}

}  // namespace

std::optional<Step> AnswerRequest(const PlanContext& c) {
  if (!c.v.request) return std::nullopt;
  switch (c.v.request->kind) {
    case Request::Kind::kRemove:
      return AskRemoval(c, *c.v.request);
    case Request::Kind::kForceBoot:
      return AskForceBoot(c, *c.v.request);
    case Request::Kind::kReinitialize:
      return AskReinitialize(c, *c.v.request);
    case Request::Kind::kEnableTls:
    case Request::Kind::kDisableTls:
      return AskTls(c, c.v.request->kind == Request::Kind::kEnableTls);
  }
  return std::nullopt;
}

}  // namespace mainstay::rabbitmq::cluster
