// Process setup for every agent: log level and format, and hardening against core dumps and debuggers.
//
// Thread rules: the main thread, before others are started; SetLog also on the loop.
#ifndef MAINSTAY_AGENT_SIDECAR_PROCESS_H_
#define MAINSTAY_AGENT_SIDECAR_PROCESS_H_

#include "agent/config/config.h"

namespace mainstay::agent {

// Applies the configured level and format to the operational log.
void SetLog(const Config& config);
// Disables core dumps and ptrace by the same user: this process holds passwords and certificates.
void Harden();

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_PROCESS_H_
