// The part of a configuration reload that all agents share. Call it on the loop.
#ifndef MAINSTAY_AGENT_SIDECAR_RELOAD_H_
#define MAINSTAY_AGENT_SIDECAR_RELOAD_H_

#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/config/watch.h"
#include "agent/sidecar/sidecar.h"

namespace mainstay::agent {

class ApiServers;

struct Reloaded {
  LoadedConfig loaded;  // as read: its origins and warnings
  ConfigChange change;
};

// Reads the configuration again and offers the result to `configure_engine`, if any, which may refuse it.
// Then puts it in force: in `config`, the log, the HTTP port and the watched files.
// On an error nothing has changed, and the message lists the problems.
absl::StatusOr<Reloaded> ReloadConfig(
    const SidecarOptions& options, Config* config, ApiServers* servers, ConfigWatch* files,
    const std::function<absl::Status(const Config&)>& configure_engine = nullptr);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_RELOAD_H_
