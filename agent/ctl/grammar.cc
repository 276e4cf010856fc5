#include "agent/ctl/grammar.h"

#include <CLI/CLI.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace mainstay::ctl {
namespace {

// "TEXT:{text,json}" -> text, json
std::vector<std::string> ValuesOf(const std::string& type) {
  const size_t open = type.find('{'), close = type.rfind('}');
  if (open == std::string::npos || close == std::string::npos || close < open) return {};
  return absl::StrSplit(type.substr(open + 1, close - open - 1), ',', absl::SkipEmpty());
}

Grammar::Option OptionOf(const CLI::Option& option) {
  Grammar::Option out;
  for (const std::string& name : option.get_lnames()) out.names.push_back(absl::StrCat("--", name));
  for (const std::string& name : option.get_snames()) out.names.push_back(absl::StrCat("-", name));
  out.help = option.get_description();
  out.takes_value = option.get_items_expected_max() > 0;
  out.values = ValuesOf(option.get_type_name());
  return out;
}

}  // namespace

Grammar GrammarOf(const CLI::App& app) {
  Grammar out;
  out.name = app.get_name();
  out.help = app.get_description();
  for (const CLI::Option* option : app.get_options([](const CLI::Option*) { return true; })) {
    if (option->get_group().empty()) continue;  // hidden
    if (!option->get_lnames().empty() || !option->get_snames().empty()) {
      out.options.push_back(OptionOf(*option));
    } else {
      out.operand = option->get_name(true);
      out.operands = ValuesOf(option->get_type_name());
    }
  }
  for (const CLI::App* verb : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (verb->get_group().empty()) continue;  // hidden
    out.verbs.push_back(GrammarOf(*verb));
  }
  return out;
}

}  // namespace mainstay::ctl
