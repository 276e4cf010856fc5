// A hint for a member of a chart that does not answer. The agents may read neither quotas nor events.
#ifndef MAINSTAY_LIB_RPC_API_MISSING_POD_H_
#define MAINSTAY_LIB_RPC_API_MISSING_POD_H_

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::rpc {

// "" unless the member is known only by its name in the headless Service, as one is that has never run.
inline std::string MissingPodHint(const std::string& member, const std::string& address) {
  const std::string set = member.substr(0, member.rfind('-'));
  if (!absl::StartsWith(address, absl::StrCat(member, ".", set, "-members"))) return "";
  return absl::StrCat(
      ". If its pod does not exist, a ResourceQuota may be too small for all members: see `kubectl describe "
      "statefulset ",
      set, "`");
}

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_API_MISSING_POD_H_
