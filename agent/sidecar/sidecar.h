// The agent's main function for PostgreSQL and Redis: builds its parts (docs/THREADS.md), runs them, and
// handles signals and shutdown.
//
//   return RunSidecar({.config = loaded.config, .source = source, .environment = environ});
//
// SIGTERM and SIGINT stop the agent; a primary hands over first, bounded by election.handover, and then
// archives the rest of its WAL. A second signal during the handover stops it at once. SIGHUP reloads the configuration. The database is left running: the shim's
// deadline bounds what it may do without an agent.
//
// Thread rules: call it from the main thread, before any other thread is started (signals are blocked here).
#ifndef MAINSTAY_AGENT_SIDECAR_SIDECAR_H_
#define MAINSTAY_AGENT_SIDECAR_SIDECAR_H_

#include <string>

#include <map>
#include <string>

#include "agent/config/config.h"

namespace mainstay::agent {

struct SidecarOptions {
  Config config;                               // loaded and without problems
  std::string refused;                         // errors of the file, if `config` is the fallback; else ""
  std::map<std::string, std::string> origins;  // where each setting comes from: LoadedConfig::origin
  ConfigSource source;                         // read again on SIGHUP and by `mainstay reload`
  const char* const* environment = nullptr;    // as for LoadConfig
};

// Exit codes of RunSidecar.
inline constexpr int kExitStopped = 0;  // clean shutdown
// A port is in use, the lock's directory is missing, ...; the reason is on standard error.
inline constexpr int kExitCannotStart = 1;
inline constexpr int kExitHandoverLate = 3;  // stopped, but the handover was not finished within its bound
inline constexpr int kExitForced = 4;        // stopped by a second signal

int RunSidecar(const SidecarOptions& options);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_SIDECAR_H_
