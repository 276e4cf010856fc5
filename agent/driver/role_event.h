// The words of the Kubernetes Event that announces a member's new role.
#ifndef MAINSTAY_AGENT_DRIVER_ROLE_EVENT_H_
#define MAINSTAY_AGENT_DRIVER_ROLE_EVENT_H_

#include <string>

#include "agent/driver/interfaces.h"
#include "agent/runtime/base/pod_api.h"

namespace mainstay::agent {

RoleEvent EventOf(const std::string& self, const RoleUpdate& news);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ROLE_EVENT_H_
