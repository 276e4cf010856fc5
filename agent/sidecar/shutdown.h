// The last step of every agent's shutdown, RabbitMQ's included.
#ifndef MAINSTAY_AGENT_SIDECAR_SHUTDOWN_H_
#define MAINSTAY_AGENT_SIDECAR_SHUTDOWN_H_

#include "agent/runtime/base/agent_journal.h"
#include "agent/runtime/outputs.h"

namespace mainstay::agent {

// Audits the end of the agent, flushes its output and returns `code`. If a thread did not stop
// (`threads_stopped` is false, or an output thread hangs), exits the process with `code` instead.
int FinishShutdown(AgentJournal* journal, Outputs* outputs, int code, bool threads_stopped);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_SHUTDOWN_H_
