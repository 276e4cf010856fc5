// `mainstay switchover`, `failover`, `pause`, `restart`, `reinit`, `fence` and the other verbs that change a
// cluster, sent directly to an agent. With a coordinator they run as plans (plan_verbs.h).
#ifndef MAINSTAY_AGENT_CTL_ADMIN_VERBS_H_
#define MAINSTAY_AGENT_CTL_ADMIN_VERBS_H_

#include <string>

#include "agent/ctl/ctl.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::ctl {

// Prints "mainstay VERB: TEXT" on standard error. Returns `code`.
int PrintFailure(const Program& program, const char* verb, int code, const std::string& text);

// Chooses the agent, asks for confirmation if needed, sends the request and waits for its outcome. Returns
// the exit code.
int RunAdminVerb(rpc::AdminCommand command, const CommonFlags& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_ADMIN_VERBS_H_
