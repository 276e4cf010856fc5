// Finds quorum queues and streams that lack replicas or a leader, lag behind, or list a removed node.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {

std::string NameOf(const QueueFacts& q) {
  return absl::StrCat(q.stream ? "stream '" : "queue '", q.name, "' in vhost '", q.vhost, "'");
}

std::string Listed(const std::vector<std::string>& names) {
  constexpr size_t kNamed = 3;
  const size_t named = std::min(names.size(), kNamed);
  std::string out = absl::StrJoin(names.begin(), names.begin() + static_cast<ptrdiff_t>(named), ", ");
  if (names.size() > named) absl::StrAppend(&out, " and ", names.size() - named, " more");
  return out;
}

std::string CatchesUp(const QueueFacts& q, const std::string& where) {
  if (q.unclear.empty()) return absl::StrCat("catches up on ", where);
  return absl::StrCat("may lack messages on ", where, ": ", q.unclear);
}

Step AddReplica(const char* row, const PlanContext::MissingReplica& missing) {
  Step out = Execute(Step::Kind::kAddReplica, row,
                     absl::StrCat(NameOf(*missing.queue), " gets a replica on ", missing.node), missing.node);
  out.vhost = missing.queue->vhost;
  out.queue = missing.queue->name;
  out.stream = missing.queue->stream;
  return out;
}

Step DeleteReplica(const char* row, std::string sentence, const PlanContext::MissingReplica& where) {
  Step out = Execute(Step::Kind::kDeleteReplica, row, std::move(sentence), where.node);
  out.vhost = where.queue->vhost;
  out.queue = where.queue->name;
  out.stream = where.queue->stream;
  return out;
}

size_t PlanContext::Target(const QueueFacts& q) const {
  const auto members = std::count_if(m.members.begin(), m.members.end(),
                                     [](const auto& e) { return e.state == MemberState::kMember; });
  return std::min(q.declared_size == 0 ? s.replicas : q.declared_size, static_cast<size_t>(members));
}

size_t PlanContext::Syncing() const {
  return static_cast<size_t>(
      std::count_if(v.queues.begin(), v.queues.end(), [](const auto& q) { return !q.behind.empty(); }));
}

std::string PlanContext::QueuesUnknown() const {
  return absl::StrCat("the quorum queues and streams are not known yet", v.queues_problem.empty() ? "" : ": ",
                      v.queues_problem);
}

std::string PlanContext::MemberOf(const std::string& node) const {
  for (const MemberEntry& e : m.members)
    if (e.node == node) return e.name;
  return node;
}

bool PlanContext::Orphan(const QueueFacts& q) const {
  const MemberFacts* self = Self();
  return self != nullptr && !self->nodes.empty() && !q.members.empty() &&
         std::none_of(q.members.begin(), q.members.end(),
                      [&](const std::string& node) { return Contains(self->nodes, node); });
}

std::string PlanContext::Trouble(const QueueFacts& q, const std::string& but) const {
  if (q.leader.empty()) return "has no leader";
  const bool lacks_elsewhere = std::any_of(m.members.begin(), m.members.end(), [&](const MemberEntry& e) {
    return e.state == MemberState::kMember && e.node != but && !Contains(q.members, e.node);
  });
  if (q.members.size() < Target(q) && lacks_elsewhere)
    return absl::StrCat("has ", q.members.size(), " of ", Target(q), " replicas");
  for (const std::string& node : q.members)
    if (node != but && !Contains(q.online, node))
      return absl::StrCat("has a replica on ", MemberOf(node), " that is not running");
  std::vector<std::string> behind;
  for (const std::string& node : q.behind)
    if (node != but) behind.push_back(MemberOf(node));
  return behind.empty() ? "" : CatchesUp(q, absl::StrJoin(behind, ", "));
}

std::string PlanContext::QueueTrouble(const std::string& but) const {
  if (!v.queues_known) return QueuesUnknown();
  for (const QueueFacts& q : v.queues) {
    if (Orphan(q)) continue;  // it cannot recover, so do not wait for it
    const std::string trouble = Trouble(q, but);
    if (!trouble.empty()) return absl::StrCat(NameOf(q), " ", trouble);
  }
  return "";
}

const OnlyCopies* PlanContext::CopiesOnlyOn(const std::string& node) const {
  const auto at = std::find_if(v.only_copies.begin(), v.only_copies.end(),
                               [&](const OnlyCopies& o) { return o.node == node; });
  return at == v.only_copies.end() ? nullptr : &*at;
}

std::vector<std::string> PlanContext::DownWith(const std::string& node) const {
  std::vector<std::string> out;
  for (const QueueFacts& q : v.queues)
    if (q.members.size() < kFewestForQuorum && Contains(q.online, node)) out.push_back(NameOf(q));
  return out;
}

std::optional<PlanContext::MissingReplica> PlanContext::FindMissing(const std::string& only) const {
  const bool alarm = std::any_of(v.members.begin(), v.members.end(), [](const auto& f) { return f.alarm; });
  for (const QueueFacts& q : v.queues) {
    // Adding a replica needs a leader and an online majority.
    if (q.members.size() >= Target(q) || q.leader.empty() || q.online.size() * 2 <= q.members.size())
      continue;
    // A stream is copied whole, and RabbitMQ begins none while another copy is under way.
    if (q.stream && (alarm || !q.behind.empty())) continue;
    for (const MemberEntry& e : m.members) {
      if (!Usable(e) || Contains(q.members, e.node)) continue;
      if (only.empty() || e.name == only) return MissingReplica{&q, e.node};
    }
  }
  return std::nullopt;
}

std::optional<PlanContext::MissingReplica> PlanContext::FindStaleReplica() const {
  for (const QueueFacts& q : v.queues) {
    if (Orphan(q) || q.leader.empty()) continue;
    for (const std::string& node : q.members)
      if (MemberOf(node) == node && !Contains(Self()->nodes, node)) return MissingReplica{&q, node};
  }
  return std::nullopt;
}

}  // namespace mainstay::rabbitmq::cluster
