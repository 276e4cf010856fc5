// `mainstay broker restore FILE`: restores RabbitMQ's definitions from a backup or an export.
#ifndef MAINSTAY_AGENT_CTL_BROKER_RESTORE_H_
#define MAINSTAY_AGENT_CTL_BROKER_RESTORE_H_

#include <string>

#include "agent/ctl/ctl.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::ctl {

// Sends the file's definitions in as many calls as needed. Each call is idempotent, so the command can be
// repeated. Returns the exit code.
int RunRestore(rpc::AdminCommand command, const std::string& file, const CommonFlags& common,
               const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_BROKER_RESTORE_H_
