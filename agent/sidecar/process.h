// What every agent does with its own process, whatever its engine.
//
// Thread rules: the main thread, before others are started; SetLog and KeepWatch also on the loop; KeepConfigInForce any.
#ifndef MAINSTAY_AGENT_SIDECAR_PROCESS_H_
#define MAINSTAY_AGENT_SIDECAR_PROCESS_H_

#include <functional>

#include "agent/config/config.h"
#include "agent/config/watch.h"
#include "agent/driver/loop.h"

namespace mainstay::agent {

// The operational log, as the configuration wants it.
void SetLog(const Config& config);
// No core file and no debugger of the same user: passwords and certificates are in this memory.
void Harden();
// Keeps a copy of the configuration in force, for a start with an error in the file. A failure is logged.
void KeepConfigInForce(const ConfigSource& source, const Config& config, const char* const* environment);
// What the configuration was warned of, to the log: at a start it is on standard error already.
void LogWarnings(const LoadedConfig& loaded);
// Looks at the files of the configuration for as long as the loop runs: Kubernetes swaps those of a ConfigMap or
// Secret and signals nobody.
void KeepWatch(Loop* loop, ConfigWatch* files, std::function<void()> changed);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_PROCESS_H_
