// Fallback to the last accepted configuration. The agent saves its own file and the cluster's shared settings
// next to its data. If one of them is invalid at the next start, or the file is missing, the agent starts
// with the saved copy, warns in its status, and loads the corrected file as soon as it appears.
//
//   KeepAccepted(source, config, environ);                 // after it was accepted
//   LoadedConfig loaded = LoadConfig(source, environ);
//   if (!loaded.ok()) loaded = LoadAccepted(source, std::move(loaded), environ);  // unchanged without a copy
//
// Flags and environment are not saved: an error in them is reported, and the agent does not start.
#ifndef MAINSTAY_AGENT_CONFIG_ACCEPTED_H_
#define MAINSTAY_AGENT_CONFIG_ACCEPTED_H_

#include <string>

#include "absl/status/status.h"
#include "agent/config/config.h"

namespace mainstay::agent {

// The directory for the agent's own files: `state_dir`, or the data directory's parent; "" if there is none.
std::string StateDir(const Config& config);

// Saves the copies. A file is written only if its content changed.
absl::Status KeepAccepted(const ConfigSource& source, const Config& config, const char* const* environment);

// On success, the result's `refused` lists the problems. If no shared settings were saved, none are used.
LoadedConfig LoadAccepted(const ConfigSource& source, LoadedConfig refused, const char* const* environment);

// The warning in `mainstay status` while the file is refused; "" if there are no problems.
std::string RefusedWarning(const std::string& problems);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_ACCEPTED_H_
