// Flags of the roles that read a configuration: --config, --set path=value and short names for the common settings.
#ifndef MAINSTAY_AGENT_CTL_AGENT_FLAGS_H_
#define MAINSTAY_AGENT_CTL_AGENT_FLAGS_H_

#include <map>
#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::ctl {

struct AgentFlags {
  std::string config_file;
  std::vector<std::string> sets;             // "path=value"
  std::map<std::string, std::string> named;  // flag -> value
  bool prepare = false;                      // of `pool`
  bool reconnect = false;                    // of `pool`
};
// A short flag for the setting at `path`.
struct NamedFlag {
  const char* flag;
  const char* path;
  const char* help;
};
const std::vector<NamedFlag>& NamedFlags();

// Fills in `source`. Returns "" or the problem with a --set.
std::string ToSource(const AgentFlags& flags, agent::ConfigSource* source);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_AGENT_FLAGS_H_
