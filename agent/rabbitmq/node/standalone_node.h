// Supervises a standalone RabbitMQ node: starts it, and restarts it with backoff after a crash. ClusteredNode
// does this for members of a cluster.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_STANDALONE_NODE_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_STANDALONE_NODE_H_

#include <optional>
#include <string>

#include "agent/rabbitmq/node/interfaces.h"
#include "agent/rabbitmq/node/restart_backoff.h"
#include "agent/runtime/base/loop.h"

namespace mainstay::agent {

class StandaloneNode : public Maintenance {
 public:
  explicit StandaloneNode(Loop* loop, const RabbitmqConfig& config = {})
      : loop_(loop), stop_timeout_(config.stop_timeout), tls_(config.tls) {}

  void Begin(NodeControl* node) override { node_ = node; }
  void Configure(const Config& config) override;
  void OnNode(const NodeView& view) override;
  void OnEnding(std::function<void()> may_stop) override;
  void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) override;
  void FillStatus(rpc::StatusView* view) override;
  void WriteMetrics(metrics::Writer&) override {}
  bool Stop(Duration) override { return true; }

 private:
  void StartNode();
  void SwitchTls(bool tls, std::function<void(rpc::AdminAnswer)> done);

  Loop* const loop_;
  const Duration stop_timeout_;
  const engine::MemberTls tls_;
  NodeControl* node_ = nullptr;
  std::optional<bool> switch_to_;                   // StartPlan::tls of the next start
  std::function<void(rpc::AdminAnswer)> switched_;  // gets that start's outcome
  bool starting_ = false;
  bool has_members_ = false;  // in the reloaded configuration
  RestartBackoff pause_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_STANDALONE_NODE_H_
