// Disconnects the clients that a node cannot serve while it is cut off from the majority. With Khepri, RabbitMQ does
// not pause such a node, and keeps its connections and heartbeats alive. Publishers would wait for a confirm, and
// consumers for a message, until the partition ends, although the other nodes could serve them. When the partition
// ends, the clients that are left get the confirms that the node has withheld.
//
// Thread rules: the poll's thread; calls block.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_MINORITY_CLIENTS_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_MINORITY_CLIENTS_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::agent {

class MinorityClients {
 public:
  MinorityClients(erlang::Caller* node, std::string name);

  void SetMembers(std::vector<std::string> members) { members_ = std::move(members); }  // none without Khepri
  // Asks the node nothing unless more than half of the members are missing from `connected`, or a majority has just returned.
  absl::Status Poll(const std::vector<std::string>& connected, MonoTime now);
  void Reset();  // for each new connection

 private:
  rabbitmq::Query close_;
  rabbitmq::Query wake_;
  const std::string name_;
  std::vector<std::string> members_;
  MonoTime due_ = MonoTime::Never();  // never: the node is not in a minority
  bool wake_due_ = false;             // it has been without a majority since its channels were last woken
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_MINORITY_CLIENTS_H_
