// Extracts verbs and options from CLI11 for shell completion, so that they are defined only once.
#ifndef MAINSTAY_AGENT_CTL_GRAMMAR_H_
#define MAINSTAY_AGENT_CTL_GRAMMAR_H_

#include "agent/ctl/completion.h"

namespace CLI {
class App;
}  // namespace CLI

namespace mainstay::ctl {

Grammar GrammarOf(const CLI::App& app);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_GRAMMAR_H_
