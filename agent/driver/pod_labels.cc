#include "agent/driver/pod_labels.h"

#include <algorithm>

namespace mainstay::agent {

std::string LabelOf(election::Role role) {
  if (role == election::Role::kPrimary) return "primary";
  if (role == election::Role::kStandbyLeader) return "standby_leader";
  return role == election::Role::kReplica ? "replica" : "";
}

std::string HolderLabel(const std::string& value) {
  const bool holds =
      value == LabelOf(election::Role::kPrimary) || value == LabelOf(election::Role::kStandbyLeader);
  return holds ? value : "";
}

// A standby leader may succeed a primary that died during its demotion. The reverse is left to the rechecks,
// so that a failover without a source makes no more calls.
std::vector<PodLabel> LabelsToRemove(const std::string& self, election::Role role,
                                     const std::vector<election::Name>& others) {
  std::vector<PodLabel> out;
  if (HolderLabel(LabelOf(role)).empty()) return out;
  for (const std::string& pod : Without(self, others)) {
    out.push_back({pod, LabelOf(role)});
    if (role == election::Role::kStandbyLeader) out.push_back({pod, LabelOf(election::Role::kPrimary)});
  }
  return out;
}

std::vector<std::string> Without(const std::string& self, const std::vector<election::Name>& names) {
  std::vector<std::string> out;
  for (const election::Name& name : names) {
    if (name != self && std::find(out.begin(), out.end(), name) == out.end()) out.push_back(name);
  }
  return out;
}

}  // namespace mainstay::agent
