// Reads and writes the record of a cluster's plans, stored beside its lock.
// Blocks and fails as described in lock_document.h.
#ifndef MAINSTAY_AGENT_COORDINATOR_PLAN_RECORD_H_
#define MAINSTAY_AGENT_COORDINATOR_PLAN_RECORD_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/coordinator/lock_document.h"
#include "lib/base/time.h"
#include "mainstay/v1/cluster.pb.h"

namespace mainstay::agent {

struct PlanRecord {
  std::vector<v1::Plan> plans;
  std::string version;  // "" : there is none yet
};

absl::StatusOr<PlanRecord> ReadPlans(const LockPlace& lock, MonoTime deadline);
// Compare-and-swap on `if_version`. Returns the new version.
absl::StatusOr<std::string> WritePlans(const LockPlace& lock, const std::vector<v1::Plan>& plans,
                                       const std::string& if_version, MonoTime deadline);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_PLAN_RECORD_H_
