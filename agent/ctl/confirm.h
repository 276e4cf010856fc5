// Confirmation prompts before a switchover, failover, reinit, restore and other disruptive verbs.
#ifndef MAINSTAY_AGENT_CTL_CONFIRM_H_
#define MAINSTAY_AGENT_CTL_CONFIRM_H_

#include <cstdint>
#include <string>

#include "agent/ctl/ctl.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::ctl {

// The prompt for `command`; "" if it needs no confirmation. `follows`: the leader is a standby leader.
std::string ConfirmationPrompt(const rpc::AdminCommand& command, const std::string& old_leader,
                               const std::string& engine, bool follows = false);
// The question before a restore in place to that time (milliseconds since 1970).
std::string RestoreQuestion(int64_t time_ms);
// True if the command can lose data; the user must then type the cluster's name to confirm it.
bool CanLoseData(const rpc::AdminCommand& command);
// True if a script must confirm the command with --yes.
bool StopsAllBrokers(const rpc::AdminCommand& command);
// True if the question for `command` will be asked and must begin with the answer of its dry run, which says
// how recent the cluster's data are.
bool QuotesDryRun(const rpc::AdminCommand& command, const CommonFlags& common, const Program& program);
// That answer as the question's first line.
std::string QuoteDryRun(const std::string& answer);
// Prompts on a terminal. Without one, or with --yes, returns true. `typed`: the required answer; "" : y.
bool Confirmed(const std::string& question, const std::string& typed, const CommonFlags& common,
               const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CONFIRM_H_
