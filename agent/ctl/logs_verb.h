// `mainstay logs`: the members' audit logs, from a coordinator if one is named, else from the agents.
#ifndef MAINSTAY_AGENT_CTL_LOGS_VERB_H_
#define MAINSTAY_AGENT_CTL_LOGS_VERB_H_

#include <cstdint>
#include <string>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

struct LogFlags {
  int32_t lines = 20;
  bool follow = false;
};
int ShowLogs(const std::string& member, const LogFlags& flags, const CommonFlags& common,
             const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_LOGS_VERB_H_
