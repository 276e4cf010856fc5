// Adds new members, repairs one that lost its disk, and keeps queues at their number of replicas.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

MemberEntry* EntryFor(ClusterPlan* m, const MemberFacts& f) {
  if (MemberEntry* e = m->Find(f.name)) return e;
  const auto at =
      std::find_if(m->members.begin(), m->members.end(), [&](const auto& e) { return e.name > f.name; });
  return &*m->members.insert(at, MemberEntry{.name = f.name, .node = f.node});
}

Step To(const PlanContext& c, RepairStep step, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.repair->step = step;
  return Record(row, std::move(sentence), std::move(next));
}

Step Begin(const PlanContext& c, const MemberFacts& f, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.repair = Repair{.name = f.name, .disk = f.disk};
  return Record(row, std::move(sentence), std::move(next));
}

// Every other member must serve or have lost its disk too: one that is merely down may hold data that the
// repair would discard.
std::string OthersTrouble(const PlanContext& c, const std::string& name) {
  for (const MemberEntry& e : c.m.members) {
    if (e.name == name || c.Lost(e) || e.state == MemberState::kJoining) continue;
    if (!c.Ready(e)) return absl::StrCat(e.name, " is not ready");
    if (c.Facts(e)->draining) return absl::StrCat(e.name, " is drained");
  }
  return "";
}

Step DropStaleReplica(const char* row, const PlanContext::MissingReplica& ghost) {
  return DeleteReplica(row,
                       absl::StrCat(NameOf(*ghost.queue), " still counts a replica on ", ghost.node,
                                    ", which is not a member"),
                       ghost);
}

Step Forget(const PlanContext& c, const MemberFacts& f) {
  if (!f.blank || f.broker != Broker::kStopped) {
    ClusterPlan next = c.m;
    next.repair.reset();
    return Record("repair.off", absl::StrCat(f.name, " has data now: nothing to repair"), std::move(next));
  }
  const std::string others = OthersTrouble(c, f.name);
  if (!others.empty())
    return Wait(
        "repair.others",
        absl::StrCat(f.name, " has an empty disk; it joins once all other members are serving: ", others));
  for (const MemberEntry& e : c.m.members)
    if (c.Ready(e) && Contains(c.Facts(e)->running, f.node))
      return Wait("repair.alive", absl::StrCat(e.name, " still sees ", f.node, " running"));
  ClusterPlan next = c.m;
  next.repair->step = RepairStep::kJoin;
  MemberEntry* e = EntryFor(&next, f);
  *e = {.name = f.name, .node = f.node, .disk = f.disk, .state = MemberState::kJoining};
  if (Contains(c.Self()->nodes, f.node)) {
    Step out =
        Execute(Step::Kind::kForget, "repair.forget",
                absl::StrCat(f.name, " lost its disk: its old node is removed from the cluster"), f.node);
    out.next = std::move(next);
    return out;
  }
  if (!c.v.queues_known) return Wait("repair.queues", c.QueuesUnknown());
  for (const QueueFacts& q : c.v.queues)
    if (Contains(q.members, f.node) && q.members.size() > 1)  // the last one cannot go; its data are lost
      return DropStaleReplica("repair.ghost", {&q, f.node});
  return Record("repair.join", absl::StrCat(f.name, " may now join with its empty disk"), std::move(next));
}

Step Join(const PlanContext& c, const MemberFacts& f) {
  const MemberEntry* e = c.m.Find(f.name);
  if (e == nullptr || e->disk != f.disk)
    return To(c, RepairStep::kForget, "repair.again",
              absl::StrCat(f.name, " does not have its recorded disk: its join starts over"));
  if (!f.ready() || f.cluster_id != c.m.cluster_id || !Contains(c.Self()->running, f.node))
    return Wait("repair.joining", absl::StrCat(f.name, " joins (its broker is ", ToString(f.broker), ")"));
  ClusterPlan next = c.m;
  MemberEntry* entry = next.Find(f.name);
  entry->state = MemberState::kMember;
  entry->start = f.start;
  next.repair->step = RepairStep::kGrow;
  return Record("repair.joined", absl::StrCat(f.name, " has joined; its replicas are added"),
                std::move(next));
}

Step Grow(const PlanContext& c, const MemberFacts& f) {
  if (!c.v.queues_known) return Wait("repair.queues", c.QueuesUnknown());
  if (const auto missing = c.FindMissing(f.name)) {
    if (c.Syncing() >= c.s.syncing)
      return Wait("repair.throttle",
                  absl::StrCat(c.Syncing(), " queues are catching up: the next replica is added after that"));
    return AddReplica("repair.grow", *missing);
  }
  return To(c, RepairStep::kSync, "repair.grown", absl::StrCat(f.name, " has its replicas; they catch up"));
}

Step Sync(const PlanContext& c, const MemberFacts& f) {
  if (!c.v.queues_known) return Wait("repair.queues", c.QueuesUnknown());
  for (const QueueFacts& q : c.v.queues) {
    if (!Contains(q.members, f.node)) continue;
    if (!Contains(q.online, f.node) || Contains(q.behind, f.node) || q.leader.empty())
      return Wait("repair.sync", absl::StrCat(NameOf(q), " ", CatchesUp(q, f.name)));
  }
  return To(c, RepairStep::kRebalance, "repair.synced",
            absl::StrCat(f.name, " has caught up; queue leaders are rebalanced"));
}

Step Rebalance(const PlanContext& c, const MemberFacts& f) {
  ClusterPlan next = c.m;
  next.repair.reset();
  next.rebalance_due = false;
  Step out = Execute(Step::Kind::kRebalance, "repair.rebalance",
                     absl::StrCat(f.name, " has its replicas: queue leaders are rebalanced"));
  out.next = std::move(next);
  return out;
}

Step Continue(const PlanContext& c, const MemberFacts& f) {
  const Repair& r = *c.m.repair;
  if (r.step == RepairStep::kForget) return Forget(c, f);
  if (r.step == RepairStep::kJoin) return Join(c, f);
  const MemberEntry* e = c.m.Find(f.name);
  if (e == nullptr || !c.Usable(*e))
    return Wait("repair.back",
                absl::StrCat("waits until ", f.name, " serves (its broker is ", ToString(f.broker), ")"));
  if (r.step == RepairStep::kGrow) return Grow(c, f);
  if (r.step == RepairStep::kSync) return Sync(c, f);
  return Rebalance(c, f);
}

}  // namespace

std::optional<Step> Learn(const PlanContext& c) {
  ClusterPlan next = c.m;
  std::vector<std::string> names;
  for (const MemberFacts& f : c.v.members) {
    if (!f.ready() || f.cluster_id != c.m.cluster_id) continue;
    const MemberEntry* known = c.m.Find(f.name);
    // A joining member is confirmed by its repair. If that repair was dropped for another member's, it is
    // recorded here like any other.
    const bool repairing = c.m.repair && c.m.repair->name == f.name;
    if (known != nullptr && known->state == MemberState::kJoining && (repairing || known->disk != f.disk))
      continue;
    if (known == nullptr && c.m.Forgotten(f.name, f.disk)) continue;
    if (known != nullptr && known->disk == f.disk && known->start == f.start &&
        known->state == MemberState::kMember)
      continue;
    MemberEntry* e = EntryFor(&next, f);
    // The broker has restarted, and its former queue leaders are still on other nodes.
    if (!e->start.empty() && e->start != f.start) next.rebalance_due = true;
    e->state = MemberState::kMember;
    e->disk = f.disk;
    e->start = f.start;
    names.push_back(f.name);
  }
  if (next.force_boot) {
    const MemberFacts* f = c.v.Find(next.force_boot->name);
    // With Khepri, the forced member must still shrink its quorum queues. That is done once it is the leader,
    // which only it can be.
    if (f != nullptr && f->ready() && !f->minority && (!f->khepri || f->name == c.v.self)) {
      names.push_back(next.force_boot->name);
      next.force_boot.reset();
    }
  }
  if (names.empty()) return std::nullopt;
  std::string sentence = absl::StrCat("seen ready: ", names[0], names.size() > 1 ? " and others" : "");
  return Record("learn", std::move(sentence), std::move(next));
}

std::optional<Step> Repairs(const PlanContext& c) {
  if (c.m.removal) return std::nullopt;
  const auto needs = [&](const MemberFacts& f) { return c.NeedsRepair(f); };
  const auto first = std::find_if(c.v.members.begin(), c.v.members.end(), needs);
  if (!c.m.repair) {
    if (first == c.v.members.end()) return std::nullopt;
    return Begin(c, *first, "repair.begin",
                 absl::StrCat(first->name, " has an empty disk: adding it to the cluster"));
  }
  const MemberFacts* f = c.v.Find(c.m.repair->name);
  if (f != nullptr && f->heard && f->blank && f->disk != c.m.repair->disk)
    return Begin(c, *f, "repair.again", absl::StrCat(f->name, " lost its disk again: its join starts over"));
  if (f == nullptr || !f->heard) {
    if (first != c.v.members.end())
      return Begin(c, *first, "repair.other",
                   absl::StrCat("the agent of ", c.m.repair->name, " does not answer: adding ", first->name,
                                " first"));
    return Wait("repair.silent",
                absl::StrCat("the agent of ", c.m.repair->name, ", which is being added, does not answer"));
  }
  return Continue(c, *f);
}

std::optional<Step> KeepReplicas(const PlanContext& c) {
  if (c.m.token || c.m.repair || c.m.removal || !c.v.queues_known || !c.HealthProblem().empty())
    return std::nullopt;
  if (const auto ghost = c.FindStaleReplica()) return DropStaleReplica("keep.ghost", *ghost);
  const auto missing = c.FindMissing();
  if (!missing || c.Syncing() >= c.s.syncing) return std::nullopt;
  return AddReplica("keep.grow", *missing);
}

}  // namespace mainstay::rabbitmq::cluster
