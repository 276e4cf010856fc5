// Parses a command line by a Grammar, and prints --help and usage errors. parser.cc is the only file that
// includes CLI11, which is slow to compile.
#ifndef MAINSTAY_AGENT_CTL_PARSER_H_
#define MAINSTAY_AGENT_CTL_PARSER_H_

#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "agent/ctl/grammar.h"

namespace mainstay::ctl {

enum class ParseResult : uint8_t { kParsed, kPrintedHelp, kPrintedError };

// Sets the grammar's variables, and `verb` to the chosen one: "backup list".
ParseResult ParseArguments(const Grammar& root, const std::vector<std::string>& arguments, std::ostream* out,
                           std::ostream* err, std::string* verb);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_PARSER_H_
