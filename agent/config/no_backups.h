// A note beside the data that this member must not write to `backup.url`, and why. The agent keeps it
// (agent/sidecar/copy_guard.h); the command line, which reads only the configuration, obeys it.
#ifndef MAINSTAY_AGENT_CONFIG_NO_BACKUPS_H_
#define MAINSTAY_AGENT_CONFIG_NO_BACKUPS_H_

#include <string>

#include "absl/status/status.h"
#include "agent/config/config.h"

namespace mainstay::agent {

// "" removes the note.
absl::Status NoteNoBackups(const Config& config, const std::string& why);
// FailedPrecondition with the note's text, if there is one.
absl::Status CheckMayBackUp(const Config& config);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_NO_BACKUPS_H_
