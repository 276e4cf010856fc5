// Shell completion for bash, zsh and fish. The shell script calls `mainstay __complete WORDS...` for each
// completion, so it always matches this release and can offer names of contexts, clusters, members and plans.
//
//   candidate <tab> what it is                 one a line;  ":files": the shell completes files
#ifndef MAINSTAY_AGENT_CTL_COMPLETION_H_
#define MAINSTAY_AGENT_CTL_COMPLETION_H_

#include <functional>
#include <string>
#include <vector>

namespace mainstay::ctl {

// Returns "" for an unknown shell.
std::string CompletionScript(const std::string& shell);

// The command line's grammar, as far as completion needs it.
struct Grammar {
  struct Option {
    std::vector<std::string> names;  // "--output", "-o"
    std::string help;
    bool takes_value = false;
    std::vector<std::string> values;  // allowed values; empty: any
  };
  std::string name, help;
  std::vector<Option> options;
  std::string operand;                // "member"; "" : none
  std::vector<std::string> operands;  // allowed operands; empty: any
  std::vector<Grammar> verbs;
};

// Looks up the names of one kind ("member", "cluster", "context", "plan"). `words` is the command line so
// far, which may select the cluster.
using Names =
    std::function<std::vector<std::string>(const std::string& kind, const std::vector<std::string>& words)>;

// `words`: the arguments after the program's name; the last one is being typed and may be "".
std::vector<std::string> Complete(const Grammar& root, const std::vector<std::string>& words,
                                  const Names& names);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_COMPLETION_H_
