// The grammar of `mainstay source check` and `mainstay source prepare` (docs/MOVING.md). Their work needs
// libpq, and is in agent/source.
#ifndef MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_
#define MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_

#include "agent/ctl/flags.h"

namespace mainstay::ctl {

void AddSourceVerbs(Grammar* root, CommandLine* p);
// Loads the configuration and calls Program::run_source, which may be null.
int StartSourceVerb(const CommandLine& p, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_
