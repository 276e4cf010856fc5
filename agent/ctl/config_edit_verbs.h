// `mainstay config show|edit`: the settings of a running cluster. `edit` needs a coordinator; `show` asks the
// agents if none is named.
#ifndef MAINSTAY_AGENT_CTL_CONFIG_EDIT_VERBS_H_
#define MAINSTAY_AGENT_CTL_CONFIG_EDIT_VERBS_H_

#include <string>
#include <vector>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

int ShowConfig(const std::string& member, const CommonFlags& common, const Program& program);

struct EditFlags {
  std::vector<std::string> set;  // path=value
  std::vector<std::string> unset;
  std::string file;
};
int EditConfig(const EditFlags& flags, const CommonFlags& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CONFIG_EDIT_VERBS_H_
