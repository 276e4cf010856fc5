// The main function of the RabbitMQ agent, which starts and monitors one broker, reports its state and
// reloads the configuration. There is no primary and no fencing: a broker keeps running when its agent loses
// the lock or dies.
//
//   return RunRabbitAgent({.config = loaded.config, .source = source, .environment = environ});
//
// Signals, exit codes and thread rules: as RunSidecar (agent/sidecar/sidecar.h). The broker keeps running
// when the agent exits.
#ifndef MAINSTAY_AGENT_RABBITMQ_AGENT_H_
#define MAINSTAY_AGENT_RABBITMQ_AGENT_H_

#include "agent/sidecar/sidecar.h"

namespace mainstay::agent {

int RunRabbitAgent(const SidecarOptions& options);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_AGENT_H_
