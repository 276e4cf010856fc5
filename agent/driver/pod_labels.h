// The values of a pod's role label, and which of them the other members must not have.
#ifndef MAINSTAY_AGENT_DRIVER_POD_LABELS_H_
#define MAINSTAY_AGENT_DRIVER_POD_LABELS_H_

#include <string>
#include <vector>

#include "lib/election/action.h"

namespace mainstay::agent {

struct PodLabel {
  std::string pod;
  std::string value;

  friend bool operator==(const PodLabel&, const PodLabel&) = default;
};

// "": the pod has no role label.
std::string LabelOf(election::Role role);

// `value` if only the lock's holder may have it, else "".
std::string HolderLabel(const std::string& value);

// What the holder `self` takes off the other members, in their order. Nothing in another role.
std::vector<PodLabel> LabelsToRemove(const std::string& self, election::Role role,
                                     const std::vector<election::Name>& others);

// `names` but `self`, each once.
std::vector<std::string> Without(const std::string& self, const std::vector<election::Name>& names);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_POD_LABELS_H_
