// The agents, their leader, the faults and what must hold.
#include "test/unit/rabbitmq_cluster/sim.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace mainstay::rabbitmq::cluster::sim {
namespace {

constexpr int kFaulty = 250, kCalm = 400;
constexpr int kQueues = 3;

}  // namespace

World::World(uint32_t seed, bool trace) : rng_(seed), seed_(seed), trace_(trace) {
  const int n = 3 + static_cast<int>(Pick(3));
  for (int i = 1; i <= n; ++i) {
    Node node;
    node.name = absl::StrCat("n", i);
    node.node = absl::StrCat("rabbit@h", i);
    node.disk = Id("disk");
    nodes_.push_back(std::move(node));
  }
  faults_until_ = kFaulty;
}

std::string World::Id(const char* what) { return absl::StrCat(what, ++ids_); }

void World::Say(const std::string& line) {
  if (trace_) std::printf("%4d %s\n", tick_, line.c_str());
}

void World::Fail(const std::string& what) {
  if (failure_.empty()) failure_ = absl::StrCat("seed ", seed_, ", tick ", tick_, ": ", what);
}

// ---- the members' agents ----

void World::Carry(Node* n, const MemberAction& action) {
  if (action.row == std::string("token.hold")) ++drains_;
  if (action.kind != MemberAction::Kind::kNothing)
    Say(absl::StrCat(n->name, " ", action.row, ": ", action.sentence));
  const bool cut = tick_ < faults_until_ && Chance(0.05);  // the agent is killed in the middle of it
  switch (action.kind) {
    case MemberAction::Kind::kNothing:
    case MemberAction::Kind::kForceBoot:
    case MemberAction::Kind::kQueuesAlone:
    case MemberAction::Kind::kSetIdentity:
      return;
    case MemberAction::Kind::kStart:
      n->begun = action.begun;
      if (cut) break;
      StartBroker(n, action.join);
      return;
    case MemberAction::Kind::kStopApp:
    case MemberAction::Kind::kStop: {
      if (n->ready && n->request_id != "" && cluster_plan_ && cluster_plan_->token &&
          cluster_plan_->token->name == n->name)
        ++stops_;
      EndBroker(n);
      n->by_hand = true;
      if (n->restart_kind != RestartKind::kReinitialize) n->request_id.clear();
      return;
    }
    case MemberAction::Kind::kDrain:
      n->drained_here = true;
      if (cut) break;
      n->draining = true;
      return;
    case MemberAction::Kind::kRevive:
      n->draining = n->drained_here = false;
      return;
    case MemberAction::Kind::kWipe:
      n->data = false;
      n->data_cluster.clear();
      n->at_shutdown.clear();
      if (cut) break;
      n->disk = Id("disk");
      n->begun = DataOrigin::kNo;
      n->marker.clear();
      n->drained_here = false;
      if (n->restart_kind == RestartKind::kReinitialize && !n->request_id.empty()) {
        ++reinits_;
        n->request_id.clear();
        n->restart_kind = RestartKind::kRestart;
      }
      return;
    case MemberAction::Kind::kMark:
      n->marker = action.marker;
      return;
    case MemberAction::Kind::kRetryRequest:
      n->request_id = Id("request");
      return;
  }
  n->agent = false;
}

void World::TurnAgent(Node* n) {
  if (!n->agent) return;
  MemberInput own;
  own.facts = FactsOf(*n);
  own.drained_here = n->drained_here;
  own.cluster_plan_known = !(tick_ < faults_until_ && Chance(0.1));
  if (own.cluster_plan_known) own.cluster_plan = cluster_plan_;
  if (own.cluster_plan && own.cluster_plan->bootstrap) n->seen_bootstrap = own.cluster_plan->bootstrap->nonce;
  Carry(n, Decide(own));
}

// ---- the leader ----

void World::Write(ClusterPlan next, int64_t version) {
  if (version != version_) return Say("  conflict");
  cluster_plan_ = std::move(next);
  ++version_;
}

bool World::Call(const Step& step) {
  switch (step.kind) {
    case Step::Kind::kForget:
      return Forget(step.node);
    case Step::Kind::kAddReplica:
      return AddReplica(step);
    case Step::Kind::kDeleteReplica:
      return DeleteReplica(step);
    default:
      return true;
  }
}

void World::ExecuteLeaderStep(const Step& step, int64_t version) {
  if (step.kind != Step::Kind::kWait)
    Say(absl::StrCat("   lead ", nodes_[leader_].name, " ", step.row, ": ", step.sentence));
  const bool faulty = tick_ < faults_until_;
  switch (step.kind) {
    case Step::Kind::kWait:
    case Step::Kind::kRefuse:
      return;
    case Step::Kind::kYield:
      leader_ = Pick(nodes_.size());
      epoch_ = std::max(epoch_, cluster_plan_ ? cluster_plan_->epoch : 0) + 1;
      return;
    case Step::Kind::kRecord:
      if (faulty && Chance(0.1)) return;  // lost on its way
      return Write(*step.next, version);
    default:
      break;
  }
  if (!nodes_[leader_].ready) return;  // its own broker must carry it out
  if (faulty && Chance(0.1)) return;   // lost
  if (faulty && Chance(0.1)) {
    late_ = {step, version};  // under way while its leader is gone
    leader_ = Pick(nodes_.size());
    ++epoch_;
    return;
  }
  if (!Call(step)) return;
  if (faulty && Chance(0.1)) return;  // done, and nobody knows
  if (step.next) Write(*step.next, version);
}

void World::TurnLeader() {
  if (late_) {
    Call(late_->first);
    late_.reset();
  }
  if (!nodes_[leader_].agent) {
    if (Chance(0.3)) {
      leader_ = Pick(nodes_.size());
      ++epoch_;
    }
    return;
  }
  const bool faulty = tick_ < faults_until_;
  if (faulty && Chance(0.1)) return;
  View v;
  v.self = nodes_[leader_].name;
  v.epoch = epoch_;
  v.nonce = Id("nonce");
  std::string shape;
  for (const Node& n : nodes_) {
    MemberFacts f = FactsOf(n);
    shape += f.ready() ? '1' : '0';
    if (faulty && n.name != v.self && old_.count(n.name) > 0 && Chance(0.2))
      f = old_[n.name];  // of a turn ago
    if (!n.agent || (faulty && n.name != v.self && Chance(0.1))) {
      f = MemberFacts{.name = n.name, .node = n.node};
    }
    v.members.push_back(std::move(f));
    v.only_copies.push_back({.node = n.node});
  }
  calm_ = shape == shape_ ? calm_ + 1 : 0;
  shape_ = shape;
  v.calm = std::chrono::seconds(calm_ * 10);
  v.queues_known = nodes_[leader_].ready;
  for (const auto& [name, q] : queues_) {
    QueueFacts f{.vhost = "/", .name = name, .members = {q.members.begin(), q.members.end()}};
    for (const std::string& m : q.members) {
      if (!ByNode(m)->ready || ByNode(m)->draining) continue;
      f.online.push_back(m);
      if (q.lag.count(m) > 0 && q.lag.at(m) > 0) f.behind.push_back(m);
    }
    if (HasLeader(q)) f.leader = f.online[0];
    v.queues.push_back(std::move(f));
  }
  CheckSafeToStop(v);
  const std::optional<ClusterPlan> cluster_plan = cluster_plan_;
  const int64_t version = version_;
  ExecuteLeaderStep(Plan(v, cluster_plan, Settings{}), version);
}

// ---- faults ----

void World::LoseDisk() {
  // One that the others can do without: they serve, are confirmed, and have all that it has.
  Node& n = nodes_[Pick(nodes_.size())];
  for (const Node& o : nodes_) {
    if (!o.ready || o.marker.empty()) return;
  }
  for (const auto& [name, q] : queues_) {
    for (const auto& [node, lag] : q.lag)
      if (lag > 0 && node != n.node) return;
    if (q.members.count(n.node) > 0 && q.members.size() < 3) return;
    if (Online(q) < q.members.size()) return;
  }
  Say(absl::StrCat("FAULT ", n.name, " loses its disk"));
  EndBroker(&n);
  const bool by_hand = n.by_hand;
  Node blank;
  blank.name = n.name;
  blank.node = n.node;
  blank.disk = Id("disk");
  blank.by_hand = by_hand;
  n = std::move(blank);
}

// A person does not want a member to begin anew any more, as Maintainer::TakeBack has it.
void World::TakeBack(Node* n) {
  const bool removed = cluster_plan_ && cluster_plan_->removal && cluster_plan_->removal->name == n->name;
  if (cluster_plan_ &&
      (cluster_plan_->Forgotten(n->name, n->disk) || cluster_plan_->Find(n->name) == nullptr))
    return;
  n->declined = removed ? cluster_plan_->removal->id : n->request_id;
  n->request_id.clear();
  n->restart_kind = RestartKind::kRestart;
  ++taken_back_;
}

void World::Faults() {
  for (Node& n : nodes_)
    if (!n.agent && Chance(0.3)) n.agent = true;
  for (Node& n : nodes_)  // a person has it serve again
    if (n.restart_kind == RestartKind::kDrain && (tick_ >= faults_until_ || Chance(0.05)))
      n.request_id.clear();
  for (Node& n : nodes_)
    if (n.restart_kind == RestartKind::kReinitialize && !n.request_id.empty() && tick_ < faults_until_ &&
        Chance(0.02))
      TakeBack(&n);
  if (tick_ >= faults_until_) {
    for (Node& n : nodes_) n.agent = true;
    // It was taken back too late: out of the cluster, and only a person gives its data up.
    for (Node& n : nodes_) {
      const bool out =
          cluster_plan_ && !cluster_plan_->cluster_id.empty() && cluster_plan_->Find(n.name) == nullptr;
      if (out && !n.declined.empty() && n.data && !n.ready && n.request_id.empty()) {
        n.request_id = Id("request");
        n.restart_kind = RestartKind::kReinitialize;
      }
    }
    return;
  }
  Node& n = nodes_[Pick(nodes_.size())];
  if (Chance(0.06)) n.agent = false;
  if (Chance(0.03)) {
    leader_ = Pick(nodes_.size());
    ++epoch_;
  }
  const bool someone_blank =
      std::any_of(nodes_.begin(), nodes_.end(), [](const Node& o) { return o.marker.empty(); });
  const auto ready = std::count_if(nodes_.begin(), nodes_.end(), [](const Node& o) { return o.ready; });
  const bool half_way = n.process && n.marker.empty();
  if (Chance(0.05) && n.process && (half_way || !someone_blank || ready > 1)) {
    if (!(n.ready && ready <= 1 && someone_blank)) {
      Say(absl::StrCat("FAULT ", n.name, "'s broker is killed"));
      EndBroker(&n);
    }
  }
  if (Chance(0.01) && !someone_blank) {
    Say("FAULT all brokers are killed");
    std::set<std::string> all;
    for (const Node& o : nodes_)
      if (o.ready) all.insert(o.node);
    for (Node& o : nodes_) {
      const bool was = o.ready;
      EndBroker(&o);
      if (was) o.at_shutdown = all;
    }
  }
  if (Chance(0.03)) LoseDisk();
  if (Chance(0.015)) {
    Say("FAULT the cluster plan is deleted");
    cluster_plan_.reset();
    ++version_;
    if (Chance(0.5)) epoch_ = 1;  // and the lock with it
  }
  if (Chance(0.05) && n.request_id.empty()) {
    n.request_id = Id("request");
    n.restart_kind = Chance(0.6)                       ? RestartKind::kRestart
                     : Chance(0.6) || n.marker.empty() ? RestartKind::kDrain
                                                       : RestartKind::kReinitialize;
  }
}

// ---- what must hold ----

void World::Check() {
  std::set<std::string> alive;
  int by_hand = 0;
  for (const Node& n : nodes_) {
    if (!n.data_cluster.empty()) alive.insert(n.data_cluster);
    if (n.by_hand && !n.ready) ++by_hand;
  }
  if (alive.size() > 1) Fail(absl::StrCat("two clusters: ", absl::StrJoin(alive, ", ")));
  if (by_hand > 1) Fail("two members are down by our hand");
}

// What `status --check=all` promises when it passes, and that a healthy cluster passes.
void World::CheckSafeToStop(const View& view) {
  const std::string obstacle = StopObstacle(view, cluster_plan_);
  if (tick_ > faults_until_ && Healthy() && !obstacle.empty()) Fail(absl::StrCat("healthy, but ", obstacle));
  if (!obstacle.empty() || !QueueDoubt(view, cluster_plan_).empty()) return;
  for (const auto& [name, q] : queues_) {
    size_t complete = 0;
    for (const std::string& node : q.members)
      if (ByNode(node)->ready && (q.lag.count(node) == 0 || q.lag.at(node) == 0)) ++complete;
    if (complete * 2 <= q.members.size() + 2)
      Fail(absl::StrCat("the check passes, but the next stop can cost ", name, " its majority"));
  }
}

bool World::Healthy() const {
  if (!cluster_plan_ || cluster_plan_->repair || cluster_plan_->removal || cluster_plan_->token ||
      cluster_plan_->rebalance_due)
    return false;
  for (const Node& n : nodes_) {
    const MemberEntry* e = cluster_plan_->Find(n.name);
    if (!n.ready || n.draining || !n.request_id.empty() || e == nullptr || e->disk != n.disk ||
        e->state != MemberState::kMember || n.data_cluster != cluster_plan_->cluster_id ||
        n.marker != cluster_plan_->cluster_id)
      return false;
  }
  for (const auto& [name, q] : queues_)
    if (q.members.size() < 3 || Online(q) < q.members.size()) return false;
  return true;
}

std::string World::Show() const {
  std::string out;
  for (const Node& n : nodes_)
    absl::StrAppend(&out, "\n  ", n.name, ": ",
                    n.ready     ? "ready"
                    : n.process ? "starting"
                                : "stopped",
                    ", disk ", n.disk, ", data ", n.data ? n.data_cluster : "none", ", marker ", n.marker,
                    ", wish ", n.request_id, n.draining ? ", drained" : "");
  absl::StrAppend(&out, "\n  cluster plan: ", cluster_plan_ ? EncodeClusterPlan(*cluster_plan_) : "none");
  return out;
}

std::string World::Run() {
  for (tick_ = 0; tick_ < kFaulty + kCalm && failure_.empty(); ++tick_) {
    Faults();
    for (Node& n : nodes_) TurnBroker(&n);
    if (queues_.empty() && Healthy()) {
      for (int i = 0; i < kQueues; ++i)
        for (size_t k = 0; k < 3; ++k)
          queues_[absl::StrCat("q", i)].members.insert(nodes_[(i + k) % nodes_.size()].node);
    }
    TurnQueues();
    std::map<std::string, MemberFacts> now;
    for (const Node& n : nodes_) now[n.name] = FactsOf(n);
    TurnLeader();
    for (Node& n : nodes_) {
      TurnAgent(&n);
      Check();
    }
    old_ = std::move(now);
    if (tick_ > faults_until_ && Healthy()) return failure_;
  }
  if (failure_.empty() && !Healthy()) Fail(absl::StrCat("not healthy in the end", Show()));
  return failure_;
}

}  // namespace mainstay::rabbitmq::cluster::sim
