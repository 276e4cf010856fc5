// Shell completion for bash, zsh and fish. The shell script calls `mainstay __complete WORDS...` for each
// completion, so it always matches this release and can offer names of contexts, clusters, members and plans.
//
//   candidate <tab> what it is                 one a line;  ":files": the shell completes files
#ifndef MAINSTAY_AGENT_CTL_COMPLETION_H_
#define MAINSTAY_AGENT_CTL_COMPLETION_H_

#include <functional>
#include <string>
#include <vector>

#include "agent/ctl/grammar.h"

namespace mainstay::ctl {

// Returns "" for an unknown shell.
std::string CompletionScript(const std::string& shell);

// Looks up the names of one kind ("member", "cluster", "context", "plan"). `words` is the command line so
// far, which may select the cluster.
using Names =
    std::function<std::vector<std::string>(const std::string& kind, const std::vector<std::string>& words)>;

// `words`: the arguments after the program's name; the last one is being typed and may be "".
std::vector<std::string> Complete(const Grammar& root, const std::vector<std::string>& words,
                                  const Names& names);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_COMPLETION_H_
