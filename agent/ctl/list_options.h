// Parsing of repeatable options. By default CLI11 gives them all words up to the next option, so `restart
// --address A b` would contact an agent b instead of restarting the member b.
#ifndef MAINSTAY_AGENT_CTL_LIST_OPTIONS_H_
#define MAINSTAY_AGENT_CTL_LIST_OPTIONS_H_

#include <string>
#include <vector>

namespace CLI {
class App;
}  // namespace CLI

namespace mainstay::ctl {

// Makes each repeatable option of `root` and its verbs take exactly one value.
void TakeOneValueEach(CLI::App* root);

// Rewrites `--address A B` to `--address A --address B` where B cannot be an operand.
std::vector<std::string> RepeatListOptions(const CLI::App& root, const std::vector<std::string>& words);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_LIST_OPTIONS_H_
