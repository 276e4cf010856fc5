// Warnings about valid settings that are probably mistakes: `slot_wal_cap: 10240` is 10 kB.
#ifndef MAINSTAY_AGENT_CONFIG_CONFIG_WARNINGS_H_
#define MAINSTAY_AGENT_CONFIG_CONFIG_WARNINGS_H_

#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

// Returns one sentence per value, with the remedy. Warns only about values that are very unlikely to be
// intended, because the warning stays in `mainstay status`.
std::vector<std::string> ConfigWarnings(const Config& config);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_CONFIG_WARNINGS_H_
