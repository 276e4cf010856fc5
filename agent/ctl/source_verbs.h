// The grammar of `mainstay source check` and `mainstay source prepare` (docs/MOVING.md). Their work needs
// libpq, and is in agent/source.
#ifndef MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_
#define MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_

#include <string>
#include <vector>

#include "agent/ctl/flags.h"

namespace mainstay::ctl {

// Does the work of `verb`, with a valid configuration of PostgreSQL. Returns the exit code.
using SourceVerbs = int (*)(const std::string& verb, const agent::Config& config, Duration timeout,
                            const Program& program);

// Main (ctl.h) of a program that has these verbs.
int Main(const std::vector<std::string>& arguments, const Program& program, SourceVerbs run_source);

void AddSourceVerbs(Grammar* root, CommandLine* p);
// Loads the configuration and calls `run`, which may be null.
int StartSourceVerb(const CommandLine& p, const Program& program, SourceVerbs run);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_SOURCE_VERBS_H_
