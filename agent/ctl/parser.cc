#include "agent/ctl/parser.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"

namespace mainstay::ctl {
namespace {

// Prints a flag with an optional value as "--check[=all]"; CLI11 would print "--check{primary} [=all]".
class OptionalValueFormatter : public CLI::Formatter {
 public:
  std::string make_option_name(const CLI::Option* option, bool positional) const override {
    const std::string name = Formatter::make_option_name(option, positional);
    return name.substr(0, name.find('{'));
  }
  std::string make_option_opts(const CLI::Option* option) const override {
    return option->get_fnames().empty() ? Formatter::make_option_opts(option) : option->get_option_text();
  }
};

CLI::Option* BindVariable(const Option& option, CLI::App* app) {
  const std::string help = option.help;
  if (option.implied != nullptr) {
    std::string text;
    for (const std::string& value : option.values) {
      if (value != option.implied) absl::StrAppend(&text, "[=", value, "]");
    }
    app->formatter(std::make_shared<OptionalValueFormatter>());
    const std::string names = absl::StrCat(option.names, "{", option.implied, "}");
    return app->add_flag(names, *std::get<std::string*>(option.variable), help)->option_text(text);
  }
  return std::visit(
      [&](auto* variable) {
        if constexpr (std::is_same_v<decltype(variable), bool*>) {
          return app->add_flag(option.names, *variable, help);
        } else {
          return app->add_option(option.names, *variable, help);
        }
      },
      option.variable);
}

void Declare(const Grammar& grammar, CLI::App* app) {
  for (const Option& option : grammar.options) {
    CLI::Option* bound = BindVariable(option, app);
    if (option.hidden) bound->group("");
    if (option.required) bound->required();
    if (!option.values.empty()) bound->check(CLI::IsMember(option.values));
    if (option.max > 0) bound->check(CLI::Range(1, option.max))->option_text("N");
    if (option.shows_default) bound->capture_default_str();
    if (option.excludes != nullptr) bound->excludes(app->get_option(option.excludes));
    if (option.IsList() && !option.IsOperand()) bound->allow_extra_args(false);
  }
  if (!grammar.verbs.empty()) app->require_subcommand(grammar.options.empty() ? 1 : 0, 1);
  for (const Grammar& verb : grammar.verbs) Declare(verb, app->add_subcommand(verb.name, verb.help));
}

}  // namespace

ParseResult ParseArguments(const Grammar& root, const std::vector<std::string>& arguments, std::ostream* out,
                           std::ostream* err, std::string* verb) {
  CLI::App parser(root.help, root.name);
  parser.footer(
      "Exit codes: 0 done, 1 failed, 2 usage, 3 refused, 4 unreachable, 5 unknown (no answer in time). "
      "docs/CLI.md");
  Declare(root, &parser);
  try {
    std::vector<std::string> words = RepeatListOptions(root, arguments);
    std::reverse(words.begin(), words.end());  // CLI11 expects reverse order
    parser.parse(std::move(words));
  } catch (const CLI::ParseError& e) {
    return parser.exit(e, *out, *err) == 0 ? ParseResult::kPrintedHelp : ParseResult::kPrintedError;
  }
  const Grammar* chosen = &root;
  for (const CLI::App* app = &parser; !app->get_subcommands().empty();) {
    app = app->get_subcommands().front();
    chosen = chosen->FindVerb(app->get_name());
    absl::StrAppend(verb, verb->empty() ? "" : " ", chosen->name);
  }
  if (chosen->on_chosen) chosen->on_chosen();
  return ParseResult::kParsed;
}

}  // namespace mainstay::ctl
