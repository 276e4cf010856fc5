// Formats the output of `mainstay status`: members, replication lag, lock, durability, lost writes, warnings.
#ifndef MAINSTAY_AGENT_CTL_RENDER_STATUS_H_
#define MAINSTAY_AGENT_CTL_RENDER_STATUS_H_

#include <string>

#include "agent/ctl/cluster.h"

namespace mainstay::ctl {

// `wide`: add addresses, versions and positions, and do not shorten lines.
// `risks`: add the risks to the next restart or failover (risks.h).
std::string RenderStatus(const Cluster& cluster, bool colours, bool wide = false, bool risks = false);
std::string StatusJson(const Cluster& cluster, bool pretty, bool risks = false);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_RENDER_STATUS_H_
