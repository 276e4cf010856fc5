// What completion offers beside the grammar: names that are asked for, quickly or not at all. Thread rules:
// one thread.
#ifndef MAINSTAY_AGENT_CTL_NAMES_H_
#define MAINSTAY_AGENT_CTL_NAMES_H_

#include <string>
#include <vector>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

// `kind`: "member", "cluster", "plan" or "context". `words`: the command line so far, which may say whom to
// ask. Nothing within a second: nothing is offered.
std::vector<std::string> FindNames(const std::string& kind, const std::vector<std::string>& words,
                                   const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_NAMES_H_
