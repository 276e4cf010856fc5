// What the agent of a RabbitMQ node shows of it, made from what is known. Pure.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_

#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/rabbitmq/node/interfaces.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// What it is called, how its node is, and who else belongs to the cluster.
rpc::StatusView ShowMember(const Config& config, const NodeView& view, MonoTime now);
rpc::BrokerView ShowBroker(const NodeView& view, const std::string& node);
rpc::DatabaseView ShowDatabase(const NodeView& view);
// What `mainstay status` prints in full below its table: why this node does not serve as it should.
std::vector<std::string> ShowWarnings(const NodeView& view);
// When this key changes the status is published at once; other changes with the next poll that is
// due for it.
std::string ViewKey(const NodeView& view);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_
