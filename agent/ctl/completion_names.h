// Looks up the names of members, clusters, plans and contexts for shell completion.
#ifndef MAINSTAY_AGENT_CTL_COMPLETION_NAMES_H_
#define MAINSTAY_AGENT_CTL_COMPLETION_NAMES_H_

#include <string>
#include <vector>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

// `kind`: "member", "cluster", "plan" or "context". `words`: the command line so far, which may name an
// address. Returns nothing if there is no answer within a second.
std::vector<std::string> FindNames(const std::string& kind, const std::vector<std::string>& words,
                                   const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_COMPLETION_NAMES_H_
