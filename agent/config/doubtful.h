// Warnings about valid settings that are probably mistakes: `slot_wal_cap: 10240` is 10 kB.
#ifndef MAINSTAY_AGENT_CONFIG_DOUBTFUL_H_
#define MAINSTAY_AGENT_CONFIG_DOUBTFUL_H_

#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

// A sentence each, with the remedy. Only for values that are hardly intended: they stay in `mainstay status`.
std::vector<std::string> DoubtfulValues(const Config& config);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_DOUBTFUL_H_
