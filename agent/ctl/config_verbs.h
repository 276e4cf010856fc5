// `mainstay config check|print|docs`: validates and prints a configuration file, and generates its reference.
#ifndef MAINSTAY_AGENT_CTL_CONFIG_VERBS_H_
#define MAINSTAY_AGENT_CTL_CONFIG_VERBS_H_

#include "agent/ctl/agent_flags.h"
#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

int ConfigCheck(const AgentFlags& flags, const Program& program);
int ConfigPrint(const AgentFlags& flags, bool origin, const Program& program);
int ConfigDocs(const Program& program);  // docs/CONFIGURATION.md

// Loads the configuration and prints its problems and warnings. Returns false if it is not usable.
bool LoadAndReport(const AgentFlags& flags, const Program& program, agent::ConfigSource* source,
                   agent::LoadedConfig* loaded);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CONFIG_VERBS_H_
