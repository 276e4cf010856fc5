// The broker's pod in Kubernetes: whether it is the one that the node is named after, and its Events.
#ifndef MAINSTAY_AGENT_RABBITMQ_POD_H_
#define MAINSTAY_AGENT_RABBITMQ_POD_H_

#include <string>

#include "absl/status/status.h"
#include "agent/config/config.h"

namespace mainstay::agent {

// RabbitMQ's node names contain the namespace, and its data cannot be renamed. A copy's broker would connect
// to the original's brokers under the name of one of them, so it must not start.
absl::Status CheckNodeIsOfPod(const std::string& node, const std::string& pod_namespace);

// Posts a warning for `kubectl describe pod`, unless outside of Kubernetes or kubernetes.events is off. `reason` is one word, such as "DefinitionsRefused". Errors are logged. It blocks for seconds at most, so not on the loop.
void PostPodEvent(const Config& config, const std::string& reason, const std::string& note);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_POD_H_
