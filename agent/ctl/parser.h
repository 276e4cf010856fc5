// Parses a command line by a Grammar, and prints --help and usage errors. parser.cc is the only file that
// includes CLI11, which is slow to compile.
#ifndef MAINSTAY_AGENT_CTL_PARSER_H_
#define MAINSTAY_AGENT_CTL_PARSER_H_

#include <optional>
#include <string>
#include <vector>

#include "agent/ctl/ctl.h"
#include "agent/ctl/grammar.h"

namespace mainstay::ctl {

// Sets the grammar's variables, and `verb` to the chosen one: "backup list". Returns an exit code instead if
// it printed the help or an error.
std::optional<int> ParseArguments(const Grammar& root, const std::vector<std::string>& arguments,
                                  const Program& program, std::string* verb);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_PARSER_H_
