#include "lib/rabbitmq/cluster/observer.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "lib/base/result.h"

namespace mainstay::rabbitmq::cluster {

using rabbitmq::BootState;

absl::Status Observer::OfDisk(MemberFacts* f) {
  // Read each time: the volume may have been replaced under a running agent.
  MAINSTAY_RETURN_IF_ERROR(disk_.Open());
  MAINSTAY_ASSIGN_OR_RETURN(const bool data, disk_.HasData());
  const DiskMetadata& metadata = disk_.metadata();
  f->disk = metadata.disk;
  f->begun = metadata.begun;
  f->marker = metadata.marker;
  unknown_data_ = metadata.begun == DataOrigin::kNo ? std::string(disk_.CheckNearby().message()) : "";
  // While one member is not blank, nobody bootstraps.
  f->blank = !data && metadata.begun == DataOrigin::kNo && unknown_data_.empty();
  f->khepri = disk_.OnKhepri();
  // Ignore a damaged file: it is RabbitMQ's, and we only use it for the status.
  if (auto nodes = disk_.AtShutdown(); nodes.ok()) f->at_shutdown = *std::move(nodes);
  if (f->at_shutdown.size() > kMaxMembers) f->at_shutdown.resize(kMaxMembers);
  if (!metadata.request_id.empty() &&
      (metadata.request_run == f->start || metadata.restart_kind == RestartKind::kReinitialize)) {
    f->request_id = metadata.request_id;
    f->restart_kind = metadata.restart_kind;
    f->accept_loss = metadata.accept_loss;
  }
  return absl::OkStatus();
}

// Queues that would lose their quorum if this broker stopped now, and for which waiting helps. It does not
// help with fewer than 3 replicas, or if the local replica is already down or the quorum exists without it.
absl::StatusOr<std::vector<std::string>> Observer::Critical() {
  std::vector<std::string> out;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<rabbitmq::CriticalQueue> critical, control_.QuorumCritical());
  if (critical.empty()) return out;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<rabbitmq::ReplicatedQueue> queues, control_.ReplicatedQueues());
  for (const rabbitmq::CriticalQueue& c : critical) {
    const auto q = std::find_if(queues.begin(), queues.end(), [&](const rabbitmq::ReplicatedQueue& queue) {
      return queue.vhost == c.vhost && queue.name == c.queue;
    });
    if (q != queues.end()) {
      if (q->members.size() < kFewestForQuorum || !absl::c_linear_search(q->online, node_)) continue;
      // RabbitMQ subtracts the local replica even if it has not counted it.
      if (absl::c_linear_search(q->not_following, node_) &&
          (q->online.size() - q->not_following.size()) * 2 > q->members.size())
        continue;
    }
    out.push_back(c.name);
  }
  return out;
}

absl::Status Observer::WhenReady(MemberFacts* f) {
  // Read each time: importing another cluster's definitions replaces the id.
  MAINSTAY_ASSIGN_OR_RETURN(f->cluster_id, control_.ClusterId());
  MAINSTAY_ASSIGN_OR_RETURN(rabbitmq::ClusterMembers members, control_.Members());
  MAINSTAY_ASSIGN_OR_RETURN(const rabbitmq::Check check, control_.CheckHealth());
  MAINSTAY_ASSIGN_OR_RETURN(f->draining, control_.Draining());
  // RabbitMQ 3.10 keeps every member's drain flag in the memory of one node. While that node is down or
  // removed, a drained broker reports that it serves.
  if (!f->draining && disk_.metadata().drained) f->draining = control_.ListenersSuspended().value_or(false);
  if (check.boot != BootState::kReady) return absl::UnavailableError("the broker stopped during the poll");
  f->nodes = std::move(members.all);
  f->running = std::move(members.running);
  f->partitions = check.partitions;
  f->alarm = !check.alarms.empty();
  if (f->khepri && f->running.size() * 2 <= f->nodes.size()) {
    // Count booting nodes too: Khepri starts before the rest of the broker.
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> connected, control_.ConnectedNodes());
    const auto seen = std::count_if(f->nodes.begin(), f->nodes.end(), [&](const std::string& n) {
      return n == node_ || std::find(connected.begin(), connected.end(), n) != connected.end();
    });
    f->minority = static_cast<size_t>(seen) * 2 <= f->nodes.size();
  }
  if (f->request_id.empty()) return absl::OkStatus();
  // This asks every member and Khepri's leader, so it may fail beside a broker that serves. That one must not
  // count as down, or it would get the restart token without any check.
  absl::StatusOr<std::vector<std::string>> critical = Critical();
  f->critical_known = critical.ok();
  if (critical.ok())
    f->critical = *std::move(critical);
  else
    problem_ = std::string(critical.status().message());
  if (!f->draining) return absl::OkStatus();
  // If there are too many queues to list, the drain does not wait for their leaders to move.
  if (const absl::StatusOr<size_t> led = control_.LedHere(); led.ok()) f->leads = *led;
  return absl::OkStatus();
}

void Observer::OfBroker(MemberFacts* f) {
  const absl::StatusOr<BootState> boot = control_.Boot();
  if (!boot.ok()) {
    // Its distribution comes up a few seconds after its process.
    f->broker = answered_ ? Broker::kUnknown : Broker::kStarting;
    if (answered_) problem_ = std::string(boot.status().message());
    return;
  }
  answered_ = true;
  if (*boot != BootState::kReady) {
    const bool paused = *boot == BootState::kStopped && was_ready_;
    f->broker = paused ? Broker::kPaused : Broker::kStarting;
    return;
  }
  f->broker = Broker::kReady;
  was_ready_ = true;
  const MemberFacts before = *f;
  const absl::Status asked = WhenReady(f);
  if (asked.ok()) return;
  problem_ = std::string(asked.message());
  *f = before;
  f->broker = Broker::kUnknown;
}

absl::StatusOr<MemberFacts> Observer::Observe() {
  MemberFacts f;
  f.name = name_;
  f.node = node_;
  f.heard = true;
  problem_.clear();
  MAINSTAY_ASSIGN_OR_RETURN(const BrokerControl::Process process, broker_.GetProcess());
  f.start = process.start;
  f.cookie_unsettled = process.cookie_unsettled;
  f.tls = process.tls;
  f.tls_obstacle = process.tls_obstacle;
  if (process.start != start_ || !process.running) {
    start_ = process.start;
    answered_ = was_ready_ = false;
  }
  MAINSTAY_RETURN_IF_ERROR(OfDisk(&f));
  if (!process.running)
    f.broker = Broker::kStopped;
  else
    OfBroker(&f);
  return f;
}

}  // namespace mainstay::rabbitmq::cluster
