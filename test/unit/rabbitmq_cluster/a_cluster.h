// A whole cluster of RabbitMQ as the plan sees it, to be damaged by a test: members n1..nN, all ready, one
// quorum queue "orders" with a replica on the first three of them.
#ifndef MAINSTAY_TEST_UNIT_RABBITMQ_CLUSTER_A_CLUSTER_H_
#define MAINSTAY_TEST_UNIT_RABBITMQ_CLUSTER_A_CLUSTER_H_

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/cluster/plan/plan.h"

namespace mainstay::rabbitmq::cluster {

struct ACluster {
  explicit ACluster(int n = 3, const std::string& leader = "n1") {
    view.self = leader;
    view.epoch = 7;
    view.nonce = "nonce";
    view.calm = std::chrono::hours(1);
    view.queues_known = true;
    ClusterPlan m;
    m.epoch = 7;
    m.cluster_id = "C";
    std::vector<std::string> nodes;
    for (int i = 1; i <= n; ++i) nodes.push_back(absl::StrCat("rabbit@h", i));
    for (const std::string& node : nodes) view.only_copies.push_back({.node = node});
    for (int i = 1; i <= n; ++i) {
      MemberFacts f;
      f.name = absl::StrCat("n", i);
      f.node = nodes[i - 1];
      f.heard = true;
      f.disk = absl::StrCat("disk", i);
      f.marker = f.cluster_id = "C";
      f.broker = Broker::kReady;
      f.start = absl::StrCat("run", i);
      f.nodes = f.running = nodes;
      f.critical_known = true;
      view.members.push_back(f);
      m.members.push_back({.name = f.name, .node = f.node, .disk = f.disk, .start = f.start});
    }
    nodes.resize(std::min<size_t>(3, nodes.size()));
    view.queues.push_back(
        {.vhost = "/", .name = "orders", .members = nodes, .online = nodes, .leader = nodes[0]});
    cluster_plan = m;
  }

  MemberFacts& operator[](const std::string& name) {
    return *std::find_if(view.members.begin(), view.members.end(),
                         [&](const auto& f) { return f.name == name; });
  }
  ClusterPlan& mem() { return *cluster_plan; }
  QueueFacts& queue() { return view.queues[0]; }
  // A stream of that declared size (0: not said) beside the queue, with replicas on the first `n` members.
  QueueFacts& AddStream(size_t n, size_t declared_size = 0) {
    QueueFacts q{.vhost = "/", .name = "events", .stream = true, .declared_size = declared_size};
    for (size_t i = 0; i < n; ++i) q.members.push_back(view.members[i].node);
    q.online = q.members;
    q.leader = q.members[0];
    view.queues.push_back(q);
    return view.queues.back();
  }
  // A classic queue with messages.
  void AddClassic(const std::string& name, const std::string& queue) {
    for (OnlyCopies& o : view.only_copies)
      if (o.node == (*this)[name].node) o.queues.push_back(absl::StrCat("queue '", queue, "' in vhost '/'"));
  }

  // Its broker stopped: nobody sees it any more.
  void Down(const std::string& name) {
    MemberFacts& f = (*this)[name];
    f.broker = Broker::kStopped;
    f.start = f.cluster_id = "";
    f.nodes.clear();
    f.running.clear();
    f.draining = false;
    for (MemberFacts& o : view.members) std::erase(o.running, f.node);
    for (QueueFacts& q : view.queues) {
      std::erase(q.online, f.node);
      if (q.leader == f.node) q.leader = q.online.empty() ? "" : q.online[0];
    }
  }
  void Up(const std::string& name, const std::string& start) {
    MemberFacts& f = (*this)[name];
    f.broker = Broker::kReady;
    f.start = start;
    f.cluster_id = "C";
    f.blank = false;
    for (MemberFacts& o : view.members)
      if (o.ready() && std::find(o.running.begin(), o.running.end(), f.node) == o.running.end()) {
        o.running.push_back(f.node);
        if (std::find(o.nodes.begin(), o.nodes.end(), f.node) == o.nodes.end()) o.nodes.push_back(f.node);
      }
    f.nodes = f.running = (*this)[view.self].running;
    for (QueueFacts& q : view.queues)
      if (std::find(q.members.begin(), q.members.end(), f.node) != q.members.end())
        q.online.push_back(f.node);
  }
  // Down, and another, blank disk in it.
  void LoseDisk(const std::string& name) {
    Down(name);
    MemberFacts& f = (*this)[name];
    f.blank = true;
    f.begun = DataOrigin::kNo;
    f.marker = "";
    f.disk += "'";
  }
  // What the leader's broker does on Control::Forget.
  void Forget(const std::string& node) {
    for (MemberFacts& o : view.members) std::erase(o.nodes, node);
    for (QueueFacts& q : view.queues) {
      std::erase(q.members, node);
      std::erase(q.online, node);
    }
  }
  // Nobody has anything: the first start.
  void Blank() {
    for (MemberFacts& f : view.members) {
      LoseDisk(f.name);
      f.disk = absl::StrCat("blank-", f.name);
    }
    view.queues.clear();
    cluster_plan.reset();
  }

  Step Next() const { return Plan(view, cluster_plan, settings); }
  // Takes the next step and what it records, as if it had succeeded; its row.
  std::string Take() {
    const Step step = Next();
    if (step.next) cluster_plan = step.next;
    if (step.answers) view.request.reset();
    if (step.kind == Step::Kind::kForget) Forget(step.node);
    for (QueueFacts& q : view.queues) {
      if (q.name != step.queue) continue;
      if (step.kind == Step::Kind::kAddReplica) {
        q.members.push_back(step.node);
        q.online.push_back(step.node);
        q.behind.push_back(step.node);
      }
      if (step.kind == Step::Kind::kDeleteReplica) {
        std::erase(q.members, step.node);
        std::erase(q.online, step.node);
        if (q.leader == step.node) q.leader = q.online.empty() ? "" : q.online[0];
      }
    }
    return step.row;
  }

  View view;
  std::optional<ClusterPlan> cluster_plan;
  Settings settings;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_TEST_UNIT_RABBITMQ_CLUSTER_A_CLUSTER_H_
