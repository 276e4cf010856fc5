// Polls a RabbitMQ node's health (boot state, alarms, members, virtual hosts) over a persistent Erlang
// distribution connection. A poll may block for seconds, so it runs on its own thread.
//
//   NodeProbe probe(options, config);
//   ProbeResult result = probe.Poll(/*all=*/true);
//   facts.Add(result);                               // node_facts.h
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_

#include <optional>
#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/rabbitmq/node/broker_links.h"
#include "agent/rabbitmq/node/cookie_keeper.h"
#include "agent/rabbitmq/node/flow_check.h"
#include "agent/rabbitmq/node/full_volume.h"
#include "agent/rabbitmq/node/minority_clients.h"
#include "agent/rabbitmq/node/queue_check.h"
#include "agent/rabbitmq/node/storage_check.h"
#include "agent/rabbitmq/node/tls_listeners.h"
#include "agent/rabbitmq/node/transient_queues.h"
#include "lib/rabbitmq/control/control.h"
#include "lib/rabbitmq/control/inspection.h"
#include "lib/rabbitmq/control/upgrade_check.h"
#include "lib/rabbitmq/erlang/client.h"

namespace mainstay::agent {

// An absent field was not queried, or the query failed.
struct ProbeResult {
  MonoTime began;
  MonoTime ended;
  absl::Status status;  // of the health check; the fields below need it to be ok
  rabbitmq::BootState boot = rabbitmq::BootState::kStopped;
  std::optional<bool> running;
  std::optional<bool> draining;
  std::optional<std::vector<rabbitmq::Alarm>> alarms;
  std::vector<rabbitmq::Shortage> shortages;  // of those alarms
  std::optional<std::vector<std::string>> partitions;
  std::optional<std::vector<std::string>> connected;  // Erlang nodes that it is connected to
  std::optional<std::vector<std::string>> at_shutdown;
  std::optional<rabbitmq::ClusterMembers> members;
  std::optional<bool> khepri;  // its metadata need a majority of the members
  std::optional<std::string> version;
  std::optional<std::string> cluster_id;
  std::optional<rabbitmq::Inspection> inspection;
  std::optional<StorageResult> storage;
  std::optional<std::vector<std::string>> stuck_queues;  // QueueCheck's problems
  std::optional<Traffic> traffic;
  std::optional<rabbitmq::UpgradeFacts> upgrade;
  ServedTls tls;
  SeenLinks links;  // also if `status` is not ok
  std::optional<bool> audit_vhost_deleted;
  bool needs_restart = false;       // FullVolumeWatch
  std::optional<std::string> conf;  // the rabbitmq.conf that it was started with
  std::string cookie_problem;       // CookieKeeper::problem
  bool full = false;                // everything was queried
  absl::Status incomplete;          // the first query that failed although the node is ready
};

class NodeProbe {
 public:
  NodeProbe(const erlang::ClientOptions& options, const RabbitmqConfig& config);

  // With `all`, also queries what is expensive and rarely changes (members, the inspection).
  ProbeResult Poll(bool all);

 private:
  absl::Status Reach();
  void Ask(ProbeResult* out, bool all);
  void Inspect(ProbeResult* out);

  const RabbitmqConfig config_;
  const std::string node_, conf_file_;
  erlang::Client client_;
  rabbitmq::Control control_;
  rabbitmq::Inspector inspector_;
  CookieKeeper cookie_;
  FullVolumeWatch volume_;
  StorageCheck storage_;
  QueueCheck queues_;
  FlowCheck flow_;
  TransientQueues transient_;
  MinorityClients minority_;
  rabbitmq::UpgradeCheck upgrade_;
  TlsListeners tls_;
  BrokerLinks links_;
  Backoff backoff_ = erlang::kReconnectBackoff;
  absl::Status unreachable_;  // why the last attempt to connect failed
  MonoTime inspect_at_;       // not before
  absl::Status inspected_;    // the last inspection's result
  bool serving_ = false;      // at the last poll it was ready and not drained
  bool conf_read_ = false;    // for this connection
  bool introduced_ = false;   // version and cluster id of this connection are known
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_
