// Shared settings: those that `mainstay config edit` changes for all members of a running cluster. They are
// one document next to the cluster's lock. A coordinator writes it by compare-and-swap, and each agent
// applies it on top of its own file.
//
//   lock file   <election.path>/settings/lock.json      a lease::FileStore's document
//   in a pod    `shared_settings`                       a mounted ConfigMap: plain YAML
//
// Only reloadable settings that mean the same on every member can be shared. Secrets cannot, because every
// reader of the configuration would see them. Errors: as in config.h, all problems at once.
#ifndef MAINSTAY_AGENT_CONFIG_SHARED_H_
#define MAINSTAY_AGENT_CONFIG_SHARED_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/config/schema.h"

namespace mainstay::agent {

// The name of the document, relative to the lock's object or directory.
inline constexpr char kSharedSettings[] = "settings";

// The file that holds this configuration's shared settings; "" if there is none.
std::string SharedSettingsFile(const v1::AgentConfig& message);
// Returns "" if there are no shared settings yet.
absl::StatusOr<std::string> ReadSharedSettings(const std::string& file);
// Applies the shared settings in `text` on top of `message`.
void ApplySharedSettings(const std::string& text, v1::AgentConfig* message, schema::Trace* trace);

// The value of the setting at `path` for display: secrets become ***, also inside URLs and the like.
std::string ShownSetting(const std::string& path, const std::string& value);
// The configuration as YAML for display, with secrets as ***. If `origin` is given, a comment names the
// origin of each value.
std::string PrintRedactedConfig(const Config& config, const std::map<std::string, std::string>* origin);

// Returns `text` with the (path, value) pairs of `set` applied and the paths of `removed` deleted. A
// kInvalidArgument error lists all problems.
absl::StatusOr<std::string> EditSharedSettings(const std::string& text,
                                               const std::vector<std::pair<std::string, std::string>>& set,
                                               const std::vector<std::string>& removed);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_SHARED_H_
