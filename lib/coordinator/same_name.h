// Clusters that have the same name: two of them behind one coordinator would be taken for one, and a change
// to one could stop the primary of the other. Agents tell no identity of their cluster, so what their
// statuses contradict each other in is compared.
#ifndef MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_
#define MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_

#include <string>
#include <vector>

#include "lib/coordinator/fleet.h"

namespace mainstay::coordinator {

// Surely of two clusters. Both were heard and call their cluster alike.
bool AreOfTwoClusters(const Agent& a, const Agent& b);

// One group a cluster; each agent is in one of them. Nearly always there is one group.
std::vector<std::vector<const Agent*>> SplitByCluster(const std::vector<const Agent*>& agents);

// False: nothing that is compared above differs between two statuses of one agent.
bool ClusterIdentityChanged(const v1::Status& before, const v1::Status& now);

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_
