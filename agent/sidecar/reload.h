// Configuration reload, shared by all agents: watches the files, applies changes, and saves the last good
// configuration as a fallback for the next start.
//
// Thread rules: the loop; KeepConfigInForce from any thread.
#ifndef MAINSTAY_AGENT_SIDECAR_RELOAD_H_
#define MAINSTAY_AGENT_SIDECAR_RELOAD_H_

#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/config/watch.h"
#include "agent/driver/loop.h"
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

// Keeps a copy of the configuration in force, for a start with an error in the file. A failure is logged.
void KeepConfigInForce(const ConfigSource& source, const Config& config, const char* const* environment);
// What the configuration was warned of, to the log: at a start it is on standard error already.
void LogWarnings(const LoadedConfig& loaded);
// Looks at the files of the configuration for as long as the loop runs: Kubernetes swaps those of a ConfigMap or
// Secret and signals nobody.
void KeepWatch(Loop* loop, ConfigWatch* files, std::function<void()> changed);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_RELOAD_H_
