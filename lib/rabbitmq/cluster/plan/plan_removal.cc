// Removes a member from the cluster, permanently (`mainstay forget`) or to rejoin with a blank disk
// (`mainstay reinit`). Queues that only it has are never lost without --accept-loss. The removal can be
// cancelled until the member stops.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

size_t Without(const std::vector<std::string>& nodes, const std::string& node) {
  return nodes.size() - (Contains(nodes, node) ? 1 : 0);
}

// Whether `q` has a majority once its replica on `node` is taken away.
bool KeepsQuorum(const QueueFacts& q, const std::string& node) {
  const size_t rest = Without(q.members, node);
  return rest > 0 && Without(q.online, node) * 2 > rest;
}

// Whether every queue keeps its majority while `e` is drained, which stops its replicas. A queue with two
// replicas does not.
bool MayDrainFirst(const PlanContext& c, const MemberEntry& e) {
  return std::all_of(c.v.queues.begin(), c.v.queues.end(), [&](const QueueFacts& q) {
    return !Contains(q.members, e.node) || Without(q.online, e.node) * 2 > q.members.size();
  });
}

// Whether its broker is down, so that it must be removed without its cooperation.
bool Down(const PlanContext& c, const MemberEntry& e) {
  const MemberFacts* f = c.Facts(e);
  return f != nullptr && f->heard ? f->broker == Broker::kStopped
                                  : c.Self() != nullptr && !Contains(c.Self()->running, e.node);
}

// Why it is not known which queues only `e` has; "": it is.
std::string CopiesUnknown(const PlanContext& c, const MemberEntry& e) {
  const OnlyCopies* copies = c.CopiesOnlyOn(e.node);
  if (copies != nullptr && copies->problem.empty()) return "";
  return absl::StrCat("cannot tell which queues exist only on ", e.name,
                      copies == nullptr ? "" : absl::StrCat(": ", copies->problem));
}

// Describes the queues that removing `e` would lose, and the remedy; "": none.
std::string Loss(const PlanContext& c, const MemberEntry& e) {
  const MemberFacts* f = c.Facts(e);
  if (c.Lost(e)) return "";  // already lost with its disk
  const bool reinit = f != nullptr && f->wants(RestartKind::kReinitialize);
  const std::string accept =
      absl::StrCat("`mainstay ", reinit ? "reinit " : "forget ", e.name, " --accept-loss`");
  if (const std::string unknown = CopiesUnknown(c, e); !unknown.empty())
    return absl::StrCat(unknown, "; try again, or accept their loss: ", accept);
  const OnlyCopies* copies = c.CopiesOnlyOn(e.node);
  std::vector<std::string> lost;
  // If the member runs, its sole replicas are moved first.
  if (Down(c, e))
    for (const QueueFacts& q : c.v.queues)
      if (q.members.size() == 1 && q.members[0] == e.node) lost.push_back(NameOf(q));
  lost.insert(lost.end(), copies->queues.begin(), copies->queues.end());
  if (lost.empty()) return "";
  return absl::StrCat(
      "only ", e.name, " has ", Listed(lost),
      ", which would be lost with all messages. Empty and delete them first, or accept the loss: ", accept);
}

// Why `e` may not be taken out; "": it may.
std::string RemovalDanger(const PlanContext& c, const MemberEntry& e) {
  const bool down = Down(c, e);
  // A member that dies during its removal may be removed again, as a lost one.
  const bool again = down && c.m.removal && c.m.removal->name == e.name;
  if (c.m.repair || (c.m.removal && !again) || c.m.token)
    return "a member is being added, removed, restarted or drained: try again afterwards";
  if (c.m.members.size() < 2) return absl::StrCat(e.name, " is the last member");
  if (!c.SelfUsable()) return "the broker of the maintenance leader is not ready: try again when it is";
  if (!c.v.queues_known) return absl::StrCat(c.QueuesUnknown(), "; try again in a moment");
  const MemberFacts* f = c.Facts(e);
  if (!down && (f == nullptr || !f->heard))
    return absl::StrCat(
        "the agent of ", e.name, " does not answer, but ", c.v.self,
        " sees its broker running: make the agent reachable (configuration, network), or stop the broker");
  const std::string trouble = c.HealthProblem(down ? e.name : "");
  if (!trouble.empty()) return trouble;
  for (const QueueFacts& q : c.v.queues) {
    if (!Contains(q.members, e.node)) continue;
    if (q.members.size() == 1 && (down || !q.leader.empty())) continue;  // lost with it, or moved first
    if (q.leader.empty() || !KeepsQuorum(q, e.node))
      return absl::StrCat(NameOf(q), " would lose its quorum: ", Without(q.online, e.node), " of its ",
                          Without(q.members, e.node), " other replicas run");
  }
  return "";
}

// Records the start of the removal of `e`.
Step BeginRemoval(const PlanContext& c, const MemberEntry& e, const std::string& id, bool accept_loss,
                  const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.removal = Removal{.name = e.name,
                         .disk = e.disk,
                         .step = Down(c, e)            ? RemovalStep::kForget
                                 : MayDrainFirst(c, e) ? RemovalStep::kDrain
                                                       : RemovalStep::kShrink,
                         .id = id,
                         .accept_loss = accept_loss};
  return Record(row, std::move(sentence), std::move(next));
}

Step To(const PlanContext& c, RemovalStep step, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.removal->step = step;
  return Record(row, std::move(sentence), std::move(next));
}

// Cancels the removal. Replicas and queue leaders are restored automatically.
Step Off(const PlanContext& c, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.removal.reset();
  next.rebalance_due = true;
  return Record(row, std::move(sentence), std::move(next));
}

// Removes the member's next replica; nullopt when it has none left.
std::optional<Step> Shrink(const PlanContext& c, const MemberEntry& e) {
  if (!c.v.queues_known) return Wait("removal.queues", c.QueuesUnknown());
  const std::string way_out = absl::StrCat("; `mainstay unfence ", e.name, "` cancels the removal");
  for (const QueueFacts& q : c.v.queues) {
    if (!Contains(q.members, e.node)) continue;
    // Add a replica elsewhere first, so that the queue never drops below its target.
    const bool may_grow = !q.leader.empty() && (!q.stream || q.behind.empty());
    if (may_grow && q.members.size() <= std::min(c.Target(q), c.m.members.size() - 1)) {
      for (const MemberEntry& other : c.m.members)
        if (other.name != e.name && c.Usable(other) && !Contains(q.members, other.node))
          return AddReplica("removal.grow", {&q, other.node});
    }
    if (!q.behind.empty())
      return Wait("removal.sync",
                  absl::StrCat(NameOf(q), " catches up before ", e.name, " gives up its replica", way_out));
    if (q.leader.empty() || !KeepsQuorum(q, e.node))
      return Wait("removal.quorum", absl::StrCat(NameOf(q), " would lose its quorum without ", e.name,
                                                 ": waits for its other replicas", way_out));
    return DeleteReplica("removal.shrink", absl::StrCat(NameOf(q), " gives up its replica on ", e.name),
                         {&q, e.node});
  }
  return std::nullopt;
}

Step ForgetRemoved(const PlanContext& c, const MemberEntry& e) {
  ClusterPlan next = c.m;
  next.removal.reset();
  if (!e.disk.empty()) next.forgotten.push_back({e.name, e.disk});
  if (next.forgotten.size() > kMaxForgotten) next.forgotten.erase(next.forgotten.begin());
  next.members.erase(next.members.begin() + (next.Find(e.name) - next.members.data()));
  if (!Contains(c.Self()->nodes, e.node))
    return Record("removal.done", absl::StrCat(e.name, " is out of the cluster"), std::move(next));
  Step out = Execute(Step::Kind::kForget, "removal.forget",
                     absl::StrCat(e.name, " is removed from the cluster"), e.node);
  out.next = std::move(next);
  return out;
}

// Cancels the removal on request, or if another member lost its disk.
std::optional<Step> TakeBack(const PlanContext& c, const MemberEntry& e) {
  const Removal& r = *c.m.removal;
  const MemberFacts* f = c.Facts(e);
  if (f != nullptr && f->heard && !r.id.empty() && f->declined == r.id && Contains(c.Self()->nodes, e.node))
    return Off(c, "removal.back", absl::StrCat(r.name, " stays a member: the removal was cancelled"));
  if (r.step >= RemovalStep::kStop) return std::nullopt;
  for (const MemberFacts& o : c.v.members)
    if (o.name != r.name && c.NeedsRepair(o) && !c.m.Forgotten(o.name, o.disk))
      return Off(c, "removal.off",
                 absl::StrCat(o.name, " lost its disk: ", r.name, " stays a member for now"));
  return std::nullopt;
}

Step DrainOrShrink(const PlanContext& c, const MemberEntry& e, bool down) {
  const Removal& r = *c.m.removal;
  const bool drained = down || c.Facts(e)->draining;
  if (r.step == RemovalStep::kDrain) {
    if (!drained) return Wait("removal.drain", absl::StrCat(r.name, " drains"));
    return To(c, RemovalStep::kShrink, "removal.drained",
              absl::StrCat(r.name, " is drained: its replicas are removed"));
  }
  if (std::optional<Step> step = Shrink(c, e)) return *std::move(step);
  if (!drained)
    return To(c, RemovalStep::kDrain, "removal.moved",
              absl::StrCat(r.name, " has no replicas left: draining it"));
  // Check again: clients may have declared queues before the drain.
  if (const std::string unknown = r.accept_loss ? "" : CopiesUnknown(c, e); !unknown.empty())
    return Wait("removal.copies", unknown);
  if (const std::string loss = r.accept_loss ? "" : Loss(c, e); !loss.empty())
    return Off(c, "removal.loss", absl::StrCat(r.name, " stays a member: ", loss));
  Step stop =
      To(c, RemovalStep::kStop, "removal.shrunk", absl::StrCat(r.name, " has no replicas left: stopping it"));
  if (c.m.LeavesPair() && !down) {
    stop.kind = Step::Kind::kLeaveStreams;
    stop.node = e.node;
  }
  return stop;
}

}  // namespace

std::vector<std::string> LeavingNodes(const View& view, const std::optional<ClusterPlan>& cluster_plan) {
  std::vector<std::string> out;
  for (const MemberFacts& f : view.members) {
    const bool asked =
        view.request && view.request->kind == Request::Kind::kRemove && view.request->name == f.name;
    const bool leaves = cluster_plan && cluster_plan->removal && cluster_plan->removal->name == f.name &&
                        cluster_plan->removal->step == RemovalStep::kShrink;
    if (asked || leaves || f.wants(RestartKind::kReinitialize)) out.push_back(f.node);
  }
  return out;
}

Step AskRemoval(const PlanContext& c, const Request& r) {
  const MemberEntry* e = c.m.Find(r.name);
  if (e == nullptr)
    return Refuse(absl::StrCat(r.name, " is not a cluster member; `mainstay status` lists the members"));
  std::string danger = RemovalDanger(c, *e);
  if (danger.empty() && !r.accept_loss) danger = Loss(c, *e);
  if (!danger.empty()) return Refuse(absl::StrCat("cannot remove the member: ", danger));
  Step out = BeginRemoval(c, *e, c.v.nonce, r.accept_loss, "removal.begin",
                          absl::StrCat(e->name, " is being removed from the cluster"));
  out.answers = true;
  return out;
}

std::optional<Step> BeginReinitialize(const PlanContext& c) {
  for (const MemberFacts& f : c.v.members) {
    const MemberEntry* e = c.m.Find(f.name);
    // A member that was already removed wipes its own disk; then its repair begins.
    if (!f.heard || !f.wants(RestartKind::kReinitialize) || e == nullptr || e->disk != f.disk) continue;
    std::string danger = RemovalDanger(c, *e);
    if (danger.empty()) danger = CookieDanger(f);
    if (danger.empty() && !f.accept_loss) danger = Loss(c, *e);
    if (!danger.empty())
      return Wait("anew.wait", absl::StrCat(f.name, " waits for its reinit (`mainstay unfence ", f.name,
                                            "` cancels it): ", danger));
    return BeginRemoval(
        c, *e, f.request_id, f.accept_loss, "anew.begin",
        absl::StrCat(f.name, " is reinitialized: removed from the cluster, wiped and added again"));
  }
  return std::nullopt;
}

std::optional<Step> ContinueRemoval(const PlanContext& c) {
  if (!c.m.removal) return std::nullopt;
  const Removal& r = *c.m.removal;
  const MemberEntry* e = c.m.Find(r.name);
  if (e == nullptr) {
    ClusterPlan next = c.m;
    next.removal.reset();
    return Record("removal.gone", absl::StrCat(r.name, " is no longer a member"), std::move(next));
  }
  const MemberFacts* f = c.Facts(*e);
  const bool heard = f != nullptr && f->heard;
  if (std::optional<Step> back = TakeBack(c, *e)) return back;
  switch (r.step) {
    case RemovalStep::kDrain:
    case RemovalStep::kShrink:
      return DrainOrShrink(c, *e, !heard || f->broker == Broker::kStopped);
    case RemovalStep::kStop:
      if (!heard)
        return Wait("removal.stop",
                    absl::StrCat("the agent of ", r.name, " has not confirmed that it stopped"));
      if (f->broker != Broker::kStopped && (f->ready() || f->broker == Broker::kUnknown || !c.m.LeavesPair()))
        return Wait("removal.stop", absl::StrCat(r.name, " stops"));
      return To(c, RemovalStep::kForget, "removal.stopped", absl::StrCat(r.name, " has stopped"));
    case RemovalStep::kForget:
      return ForgetRemoved(c, *e);
  }
  return std::nullopt;
}

}  // namespace mainstay::rabbitmq::cluster
