// Configuration reload, shared by all agents: watches the files, applies changes, and saves the last good
// configuration as a fallback for the next start.
//
// Thread rules: the loop; SaveAcceptedConfig from any thread.
#ifndef MAINSTAY_AGENT_SIDECAR_RELOAD_H_
#define MAINSTAY_AGENT_SIDECAR_RELOAD_H_

#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/config/watch.h"
#include "agent/runtime/base/loop.h"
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

// Saves a copy of the configuration in force, as a fallback if the file is invalid at the next start. A
// failure is logged.
void SaveAcceptedConfig(const ConfigSource& source, const Config& config, const char* const* environment);
// Logs the configuration's warnings after a reload. At startup they are already on standard error.
void LogWarnings(const LoadedConfig& loaded);
// Polls the configuration's files for as long as the loop runs: Kubernetes swaps the files of a ConfigMap or
// Secret without a signal.
void WatchConfigFiles(Loop* loop, ConfigWatch* files, std::function<void()> changed);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_RELOAD_H_
