// The risks that `mainstay status --check=all` lists, such as replicas that are not ready for a failover.
#ifndef MAINSTAY_AGENT_CTL_RISKS_H_
#define MAINSTAY_AGENT_CTL_RISKS_H_

#include <string>
#include <vector>

#include "agent/ctl/cluster.h"

namespace mainstay::ctl {

// What would hurt at the next restart or failover though nothing is wrong now, a sentence each: members that
// could not take over (nothing is said of those that never shall), and what the members know besides.
std::vector<std::string> Risks(const Cluster& cluster);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_RISKS_H_
