// Polls a RabbitMQ node's health (boot state, alarms, partitions, members) over a persistent Erlang
// distribution connection. A poll may block for seconds, so it runs on its own thread.
//
//   NodeProbe probe(options);
//   ProbeResult result = probe.Poll(/*all=*/true);
//   facts.Add(result);                               // node_facts.h
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/control/control.h"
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
};

class NodeProbe {
 public:
  explicit NodeProbe(erlang::ClientOptions options);

  // With `all`, also queries what is expensive and rarely changes (members).
  ProbeResult Poll(bool all);

 private:
  absl::Status Reach();
  void Ask(ProbeResult* out, bool all);

  const std::string node_;
  erlang::Client client_;
  rabbitmq::Control control_;
  erlang::ReconnectDelay backoff_;
  bool introduced_ = false;  // version and cluster id of this connection are known
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_NODE_PROBE_H_
