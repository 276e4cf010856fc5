// Startup, reload and shutdown of `mainstay coordinator --config FILE` (docs/COORDINATOR.md). High
// availability never depends on it; after a crash it rebuilds its state within seconds.
//
// Thread rules: call RunCoordinator on the main thread. It starts gRPC's threads (capped), workers for plan
// records, shared settings, discovery and token reviews, and with a lock the elector's threads.
#ifndef MAINSTAY_AGENT_COORDINATOR_COORDINATOR_H_
#define MAINSTAY_AGENT_COORDINATOR_COORDINATOR_H_

#include "agent/config/coordinator.h"

namespace mainstay::agent {

// Runs until SIGTERM or SIGINT; SIGHUP reloads the configuration. Returns the exit code.
int RunCoordinator(const CoordinatorSettings& settings, const ConfigSource& source);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_COORDINATOR_H_
