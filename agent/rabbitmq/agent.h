// The agent of RabbitMQ, on the runtime of agent/runtime/agent.h. It starts and monitors one broker and reports
// its state. There is no primary and no fencing: a broker keeps running when its agent loses the lock, exits
// or dies.
#ifndef MAINSTAY_AGENT_RABBITMQ_AGENT_H_
#define MAINSTAY_AGENT_RABBITMQ_AGENT_H_

#include "agent/config/config.h"

namespace mainstay::agent {

// Arguments, thread rules and result: as for Agent and its Run.
int RunRabbitAgent(const LoadedConfig& loaded, const ConfigSource& source);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_AGENT_H_
