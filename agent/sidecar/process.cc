#include "agent/sidecar/process.h"

#include <sys/prctl.h>
#include <sys/resource.h>

#include <utility>

#include "agent/config/accepted.h"
#include "lib/base/log.h"

namespace mainstay::agent {

void SetLog(const Config& config) {
  LogOptions log;
  log.level = static_cast<mainstay::LogLevel>(config.log_level);
  log.format =
      config.log_format == LogFormat::kJson ? mainstay::LogFormat::kJson : mainstay::LogFormat::kText;
  SetLogOptions(log);
}

void Harden() {
  prctl(PR_SET_DUMPABLE, 0);
  const rlimit none{0, 0};
  setrlimit(RLIMIT_CORE, &none);
}

void KeepConfigInForce(const ConfigSource& source, const Config& config, const char* const* environment) {
  const absl::Status kept = KeepAccepted(source, config, environment);
  if (!kept.ok())
    Log(mainstay::LogLevel::kWarn, "config",
        "no copy of this configuration could be kept: an error in the file would keep the next agent from "
        "starting",
        {{"error", kept}});
}

void LogWarnings(const LoadedConfig& loaded) {
  for (const std::string& warning : loaded.warnings) Log(mainstay::LogLevel::kWarn, "config", warning);
}

void KeepWatch(Loop* loop, ConfigWatch* files, std::function<void()> changed) {
  loop->At(loop->Now() + kConfigPollInterval, [loop, files, changed = std::move(changed)] {
    if (files->Poll()) changed();
    KeepWatch(loop, files, changed);
  });
}

}  // namespace mainstay::agent
