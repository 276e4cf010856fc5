// Detects different clusters with the same name behind one coordinator. If they were taken for one, a change
// to one could stop the other's primary. Agents report no cluster id, so this looks for contradictions
// between their statuses.
#ifndef MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_
#define MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_

#include <string>
#include <vector>

#include "lib/coordinator/fleet.h"

namespace mainstay::coordinator {

// True if the agents certainly belong to different clusters. Both must have reported the same cluster name.
bool AreOfTwoClusters(const Agent& a, const Agent& b);

// Groups the agents by cluster. Nearly always there is one group.
std::vector<std::vector<const Agent*>> SplitByCluster(const std::vector<const Agent*>& agents);

// True if two statuses of one agent differ in a field that the functions above compare.
bool ClusterIdentityChanged(const v1::Status& before, const v1::Status& now);

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_SAME_NAME_H_
