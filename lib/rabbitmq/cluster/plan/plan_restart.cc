// Rolling restarts: the restart token lets one member go down at a time. Also rebalances queue leaders
// after a member returns.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {
namespace {

Step Drop(const PlanContext& c, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.token.reset();
  return Record(row, std::move(sentence), std::move(next));
}

Step Phase(const PlanContext& c, TokenPhase phase, const char* row, std::string sentence) {
  ClusterPlan next = c.m;
  next.token->phase = phase;
  return Record(row, std::move(sentence), std::move(next));
}

// The request was withdrawn. The member may have been drained, so schedule a rebalance.
Step Unused(const PlanContext& c, const MemberFacts& f) {
  Step out = Drop(c, "token.unused", absl::StrCat(f.name, " withdrew its restart request"));
  out.next->rebalance_due = true;
  return out;
}

// Why `f` may not go down now; "": it may.
std::string WhyUnsafeToStop(const PlanContext& c, const MemberFacts& f) {
  const MemberEntry* e = c.m.Find(f.name);
  if (e == nullptr || e->state != MemberState::kMember) return absl::StrCat(f.name, " is not a member yet");
  // Restarting a broker that is already down harms no queue.
  const std::string trouble = c.HealthProblem(c.Ready(*e) ? "" : f.name);
  if (!trouble.empty() || !c.Ready(*e)) return trouble;
  if (f.cookie_unsettled && f.restart_kind != RestartKind::kDrain) return CookieDanger(f);
  // Problems of its own replicas do not block the restart, which may fix them.
  const std::string queues = c.QueueTrouble(f.node);
  if (!queues.empty()) return queues;
  if (c.m.members.size() < kFewestForQuorum) return "";
  if (!f.critical_known)
    return absl::StrCat("cannot tell which queues would lose their quorum without ", f.name);
  if (!f.critical.empty())
    return absl::StrCat(f.critical[0], " would lose its quorum: too few of its other replicas run and vote");
  return "";
}

// The members that wait for the token. The leader is last, because its restart costs an election.
std::vector<const MemberFacts*> Waiting(const PlanContext& c) {
  std::vector<const MemberFacts*> out;
  for (const MemberFacts& f : c.v.members)
    if (f.heard && !f.request_id.empty() && !f.start.empty() && f.restart_kind != RestartKind::kReinitialize)
      out.push_back(&f);
  std::stable_sort(out.begin(), out.end(),
                   [&](auto* a, auto* b) { return (a->name == c.v.self) < (b->name == c.v.self); });
  return out;
}

// Describes the queues that its restart makes unavailable; waiting would not help them.
std::string DescribeUnavailableQueues(const PlanContext& c, const MemberFacts& f) {
  if (!c.Ready(*c.m.Find(f.name))) return "its broker does not serve clients now";
  if (c.m.members.size() < kFewestForQuorum)
    return "with fewer than 3 members, queues are unavailable until it is back";
  const std::vector<std::string> down = c.DownWith(f.node);
  if (down.empty()) return "all brokers run and no replicated queue depends on it";
  return absl::StrCat(Listed(down), " will be unavailable until it is back (fewer than 3 replicas)");
}

// Another member whose restart is all that is missing to be healthy again. Null: none.
const MemberFacts* MemberWhoseRestartHeals(const PlanContext& c, const std::string& but) {
  for (const MemberFacts* f : Waiting(c))
    if (f->name != but && WhyUnsafeToStop(c, *f).empty()) return f;
  return nullptr;
}

// A member that is back keeps the token until the cluster is healthy, which a partitioned one never
// becomes by waiting: the token passes to the minority side.
std::optional<Step> PassToPartitioned(const PlanContext& c) {
  if (c.m.members.size() < kFewestForQuorum) return std::nullopt;
  std::optional<Step> heal = HealPartition(c);
  if (!heal || !heal->next) return std::nullopt;
  return c.QueueTrouble(c.m.Find(heal->next->token->name)->node).empty() ? heal : std::nullopt;
}

}  // namespace

Step Grant(const PlanContext& c, const MemberFacts& f, const std::string& request_id, const char* row,
           std::string sentence) {
  ClusterPlan next = c.m;
  next.token = Token{.name = f.name, .disk = f.disk, .start = f.start, .request_id = request_id};
  return Record(row, std::move(sentence), std::move(next));
}

std::optional<Step> ContinueToken(const PlanContext& c) {
  if (!c.m.token) return std::nullopt;
  const Token& t = *c.m.token;
  const MemberFacts* f = c.v.Find(t.name);
  if (f == nullptr || !f->heard)
    return Wait(
        "token.silent",
        absl::StrCat(t.name, " has the restart token and does not answer: no other member may go down"));
  const MemberEntry* e = c.m.Find(t.name);
  if (e == nullptr || c.Lost(*e) || (f->blank && f->broker == Broker::kStopped))
    return Drop(c, "token.lost", absl::StrCat(t.name, " returned without its disk: its repair follows"));
  if (t.phase == TokenPhase::kGranted) {
    if (f->start == t.start && !t.request_id.empty() && f->request_id != t.request_id && f->ready() &&
        !f->draining)
      return Unused(c, *f);
    if (f->start == t.start && f->ready() && f->draining && f->wants(RestartKind::kDrain))
      return Wait(
          "token.hold",
          absl::StrCat(t.name, " is drained on request: no other member may go down until `mainstay unfence ",
                       t.name, "`"));
    if (f->start == t.start || !c.Usable(*e))
      return Wait("token.out",
                  absl::StrCat(t.name, " has the restart token (its broker is ", ToString(f->broker), ")"));
    return Phase(c, TokenPhase::kReturned, "token.returned",
                 absl::StrCat(t.name, " is back; its replicas catch up"));
  }
  for (const MemberFacts& o : c.v.members)
    if (c.NeedsRepair(o) && !c.m.Forgotten(o.name, o.disk))
      return Drop(c, "token.repair",
                  absl::StrCat(t.name, " is back, and ", o.name, " lost its disk: its repair comes first"));
  std::string trouble = c.HealthProblem();
  if (trouble.empty()) trouble = c.QueueTrouble();
  if (t.phase == TokenPhase::kReturned) {
    if (std::optional<Step> heal = PassToPartitioned(c)) return heal;
    // No replicas are added while the token is held, so release it first.
    const bool missing = c.v.queues_known && c.HealthProblem().empty() && c.FindMissing().has_value();
    if (missing)
      return Drop(c, "token.missing",
                  "all members are back: adding missing replicas before the next restart");
    if (const MemberFacts* cure = trouble.empty() ? nullptr : MemberWhoseRestartHeals(c, t.name)) {
      Step out =
          Drop(c, "token.cure",
               absl::StrCat(t.name, " is back, and the restart of ", cure->name, " may fix this: ", trouble));
      out.next->rebalance_due = true;
      return out;
    }
    if (!trouble.empty())
      return Wait(
          "token.sync",
          absl::StrCat(t.name, " is back; the token is kept until the cluster is healthy: ", trouble));
    return Phase(c, TokenPhase::kRebalance, "token.whole",
                 "all brokers and replicas are back: queue leaders are rebalanced");
  }
  ClusterPlan next = c.m;
  next.token.reset();
  next.rebalance_due = false;
  Step out = Execute(Step::Kind::kRebalance, "token.rebalance",
                     absl::StrCat("the restart of ", t.name, " is over: queue leaders are rebalanced"));
  out.next = std::move(next);
  return out;
}

std::optional<Step> GrantToken(const PlanContext& c) {
  const std::vector<const MemberFacts*> waiting = Waiting(c);
  if (waiting.empty()) return std::nullopt;
  if (c.m.repair || c.m.removal)
    return Wait(
        "token.busy",
        absl::StrCat(waiting[0]->name, " waits for the restart token; a member is being added or removed"));
  std::string danger;
  for (const MemberFacts* f : waiting) {
    const std::string of_this = WhyUnsafeToStop(c, *f);
    if (danger.empty()) danger = of_this;
    if (!of_this.empty()) continue;  // a blocked member must not delay the restart it waits for
    return Grant(
        c, *f, f->request_id, "token.grant",
        absl::StrCat(f->name, f->restart_kind == RestartKind::kDrain ? " may be drained" : " may restart",
                     ": ", DescribeUnavailableQueues(c, *f)));
  }
  // Missing replicas may be added (keep.grow) while the member waits.
  if (std::optional<Step> keep = KeepReplicas(c)) return keep;
  return Wait("token.wait", absl::StrCat(waiting[0]->name, " waits for the restart token; ", danger));
}

std::optional<Step> RebalanceDue(const PlanContext& c) {
  if (!c.m.rebalance_due || c.m.token || c.m.repair || c.m.removal) return std::nullopt;
  if (!c.HealthProblem().empty() || !c.QueueTrouble().empty()) return std::nullopt;
  if (std::any_of(c.v.members.begin(), c.v.members.end(), [](const auto& f) { return f.heard && f.alarm; }))
    return Wait("rebalance.alarm", "queue leaders are rebalanced when there is no alarm");
  if (c.v.calm < c.s.quiet)
    return Wait("rebalance.quiet", "queue leaders are rebalanced once the cluster is stable");
  ClusterPlan next = c.m;
  next.rebalance_due = false;
  Step out = Execute(Step::Kind::kRebalance, "rebalance",
                     "a member returned and the cluster is stable: queue leaders are rebalanced");
  out.next = std::move(next);
  return out;
}

}  // namespace mainstay::rabbitmq::cluster
