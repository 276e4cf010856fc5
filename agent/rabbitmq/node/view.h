// Builds the status and warnings of a RabbitMQ node for `mainstay status`. Pure.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_

#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/rabbitmq/node/interfaces.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

// The member's name, its node's state, and the other members.
rpc::StatusView ShowMember(const Config& config, const NodeView& view, MonoTime now);
rpc::BrokerView ShowBroker(const NodeView& view, const std::string& node);
rpc::DatabaseView ShowDatabase(const NodeView& view);
// What `mainstay status` prints in full below its table: why this node does not serve as it should.
std::vector<std::string> ShowWarnings(const NodeView& view);
// What the next version of RabbitMQ would refuse.
problem::List UpgradeRisks(const NodeView& view);
// A change of this key publishes the status at once; other changes wait for the periodic refresh.
std::string ViewKey(const NodeView& view);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_VIEW_H_
