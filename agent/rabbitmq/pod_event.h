// Posts a Kubernetes Event about this pod, for `kubectl describe pod` and `kubectl get events`. Does nothing
// outside of Kubernetes, or where kubernetes.events is off.
//
// Thread rules: any thread but the loop's: it blocks for seconds at most. Errors are logged.
#ifndef MAINSTAY_AGENT_RABBITMQ_POD_EVENT_H_
#define MAINSTAY_AGENT_RABBITMQ_POD_EVENT_H_

#include <string>

#include "agent/config/config.h"

namespace mainstay::agent {

// Posts a warning. `reason` is one word, such as "DefinitionsRefused".
void PostPodEvent(const Config& config, const std::string& reason, const std::string& note);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_POD_EVENT_H_
