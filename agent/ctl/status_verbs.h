// `mainstay status`, `why` and `fsm`, and the --watch loop. Each function returns the exit code.
#ifndef MAINSTAY_AGENT_CTL_STATUS_VERBS_H_
#define MAINSTAY_AGENT_CTL_STATUS_VERBS_H_

#include <functional>

#include "agent/ctl/ctl.h"
#include "agent/ctl/flags.h"

namespace mainstay::ctl {

// Calls `show` once, or repeatedly with --watch. Each round is buffered and printed at once, against flicker.
int RunOrWatch(const CommandLine& p, const Program& program, const std::function<int(const Program&)>& show);

int ShowStatus(const CommandLine& p, const Program& program);
int ShowWhy(const CommandLine& p, const Program& program);
int ShowFsm(const CommandLine& p, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_STATUS_VERBS_H_
