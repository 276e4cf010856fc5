// The agent of PostgreSQL and Redis: the election's driver with a real lock, engine and shim, on the runtime of
// agent/runtime/agent.h. At a shutdown a primary hands over first, bounded by election.handover, and then
// archives the rest of its WAL.
#ifndef MAINSTAY_AGENT_SIDECAR_SIDECAR_H_
#define MAINSTAY_AGENT_SIDECAR_SIDECAR_H_

#include "agent/config/config.h"

namespace mainstay::agent {

struct EngineBuilder;
extern const EngineBuilder kFakeBuilder;  // of `engine: fake`, for tests

// Arguments, thread rules and result: as for Agent and its Run.
int RunSidecar(const LoadedConfig& loaded, const ConfigSource& source, const EngineBuilder& builder);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_SIDECAR_H_
