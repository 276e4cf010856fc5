#include "agent/sidecar/reload.h"

#include <utility>

#include "agent/config/accepted.h"
#include "agent/http/api_servers.h"
#include "agent/sidecar/process.h"
#include "lib/base/log.h"
#include "lib/base/result.h"

namespace mainstay::agent {

absl::StatusOr<Reloaded> ReloadConfig(const SidecarOptions& options, Config* config, ApiServers* servers,
                                      ConfigWatch* files,
                                      const std::function<absl::Status(const Config&)>& configure_engine) {
  LoadedConfig loaded = LoadConfig(options.source, options.environment);
  if (!loaded.ok()) return absl::InvalidArgumentError(loaded.Problems());
  ConfigChange change = Compare(*config, loaded.config);
  const Config next = ApplyReload(*config, loaded.config);
  if (configure_engine) MAINSTAY_RETURN_IF_ERROR(configure_engine(next));
  *config = next;
  SetLog(*config);
  if (const absl::Status status = servers->Configure(*config); !status.ok()) {
    Log(mainstay::LogLevel::kError, "agent", "the HTTP port keeps its previous access settings",
        {{"error", status}});
  }
  files->Watch(WatchedFiles(options.source, *config));
  return Reloaded{std::move(loaded), std::move(change)};
}

void SaveAcceptedConfig(const ConfigSource& source, const Config& config, const char* const* environment) {
  const absl::Status kept = KeepAccepted(source, config, environment);
  if (!kept.ok())
    Log(mainstay::LogLevel::kWarn, "config",
        "cannot save a fallback copy of the configuration: an error in the file would keep the next agent "
        "from starting",
        {{"error", kept}});
}

void LogWarnings(const LoadedConfig& loaded) {
  for (const std::string& warning : loaded.warnings) Log(mainstay::LogLevel::kWarn, "config", warning);
}

void WatchConfigFiles(Loop* loop, ConfigWatch* files, std::function<void()> changed) {
  loop->At(loop->Now() + kConfigPollInterval, [loop, files, changed = std::move(changed)] {
    if (files->Poll()) changed();
    WatchConfigFiles(loop, files, changed);
  });
}

}  // namespace mainstay::agent
