// Connects a clustered RabbitMQ node to cluster maintenance (bootstrap, join, repair, rolling restart) and
// handles `mainstay restart`, `fence`, `reinit`, `forget` and `failover`. Runs lib/rabbitmq/cluster's
// Maintainer on this agent's shim, stores and peers. Losing the lock, the cluster plan or the leader never
// stops a broker.
//
// Thread rules: made, called and destroyed on the loop; Facts by any thread.
#ifndef MAINSTAY_AGENT_RABBITMQ_CLUSTERED_NODE_H_
#define MAINSTAY_AGENT_RABBITMQ_CLUSTERED_NODE_H_

#include <memory>
#include <string>

#include "agent/config/config.h"
#include "agent/rabbitmq/node/interfaces.h"
#include "agent/rabbitmq/peer_facts.h"
#include "agent/rabbitmq/shim_broker.h"
#include "agent/runtime/base/loop.h"
#include "lib/audit/audit.h"
#include "lib/kube/client.h"
#include "lib/lease/store.h"
#include "lib/problem/failure_streak.h"
#include "lib/problem/problem.h"
#include "lib/rabbitmq/cluster/maintainer.h"
#include "lib/rabbitmq/erlang/session.h"

namespace mainstay::agent {

// The stores of the lock and the cluster plan; `kube` is null for file stores.
struct MaintenanceStores {
  std::unique_ptr<kube::Client> kube;
  std::unique_ptr<lease::Store> lock, plan_store;
};
absl::StatusOr<MaintenanceStores> BuildMaintenanceStores(const Config& config);

class ClusteredNode : public Maintenance {
 public:
  struct Parts {
    Loop* loop = nullptr;
    audit::Log* audit = nullptr;  // null: none
    MaintenanceStores stores;
    std::unique_ptr<PeerFacts> peers;
    std::function<void(const std::string& row, const std::string& sentence)> decided;  // for `mainstay why`
  };
  ClusteredNode(const Config& config, Parts parts);
  ~ClusteredNode() override;

  void Begin(NodeControl* node) override;
  void Configure(const Config& config) override;
  void OnNode(const NodeView& view) override;
  void OnEnding(std::function<void()> may_stop) override;
  void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) override;
  void FillStatus(rpc::StatusView* view) override;
  std::string ShownKey() const override;
  bool Leads() const override;
  absl::StatusOr<std::string> Facts() const override;
  void WriteMetrics(metrics::Writer& w) override;
  bool Stop(Duration patience) final;

 private:
  rabbitmq::cluster::MaintainerOptions MakeOptions();
  problem::List Warnings() const;
  // Submits a command for this member's own broker and returns the reply text; null for other commands.
  const char* SubmitLocalRequest(const rpc::AdminCommand& command);
  void AskLeader(rabbitmq::cluster::Request request, std::function<void(rpc::AdminAnswer)> done);

  const Config config_;
  Parts parts_;
  erlang::Session session_;
  std::unique_ptr<ShimBroker> broker_;
  std::shared_ptr<rabbitmq::cluster::Maintainer> maintainer_;
  NodeControl* node_ = nullptr;
  std::string not_started_, members_refused_;  // warnings
  std::string unknown_data_;
  problem::FailureStreak trouble_;
  std::function<void()> may_stop_;  // set while the container terminates and its broker still runs
};

// Status lines about ongoing maintenance: repair, restart, removal, this member's own step, and problems.
std::vector<std::string> WorkSentences(const rabbitmq::cluster::MaintainerStatus& status);
// Why it is not safe to take the next member down, as far as the member `self` can tell.
problem::List StopRisks(const rabbitmq::cluster::MaintainerStatus& status, const std::string& self,
                        MonoTime now);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_CLUSTERED_NODE_H_
