// Read-only verbs through a coordinator: `mainstay clusters`, and `status` and `why` with --coordinator,
// which print the same as when an agent is queried.
#ifndef MAINSTAY_AGENT_CTL_COORDINATOR_VERBS_H_
#define MAINSTAY_AGENT_CTL_COORDINATOR_VERBS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/ctl/cluster.h"
#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

// The addresses of --coordinator, or of $MAINSTAY_COORDINATOR if no agent is named. Empty: use an agent.
std::vector<std::string> Coordinators(const CommonFlags& common, const Program& program);

int ShowClusters(const CommonFlags& common, const Program& program);
int CoordinatorWhy(const std::string& member, size_t limit, const CommonFlags& common,
                   const Program& program);
// For shell completion; empty if no coordinator answers.
std::vector<std::string> ClusterNames(const CommonFlags& common, const Program& program);
// Fetches the cluster's status from the first coordinator that answers.
absl::StatusOr<Cluster> AskCoordinator(const CommonFlags& common, const Program& program);
// Prints the error and returns the exit code for it.
int ExplainCoordinator(const char* verb, const absl::Status& status, const CommonFlags& common,
                       const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_COORDINATOR_VERBS_H_
