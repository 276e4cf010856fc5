#include "agent/sidecar/reload.h"

#include <utility>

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

}  // namespace mainstay::agent
