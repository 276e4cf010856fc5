#include "agent/ctl/list_options.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/rpc/api/address.h"

namespace mainstay::ctl {
namespace {

bool IsList(const CLI::Option* option) { return option != nullptr && option->get_expected_max() > 1; }

size_t CountOperands(const CLI::App& verb) {
  return verb.get_options([](const CLI::Option* o) { return o->get_positional(); }).size();
}

const CLI::App* FindVerb(const CLI::App& app, const std::string& name) {
  const auto found = app.get_subcommands([&](const CLI::App* verb) { return verb->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

// Distinguishes addresses from operands such as member names and files.
bool AreAddresses(const std::string& word) {
  const std::vector<std::string> all = absl::StrSplit(word, absl::ByAnyChar(", "), absl::SkipEmpty());
  return !all.empty() && std::all_of(all.begin(), all.end(),
                                     [](const std::string& a) { return rpc::CheckAddress(a).empty(); });
}

bool IsNextValue(const CLI::Option& list, const std::string& word, size_t missing_operands) {
  const bool addresses = list.check_lname("address") || list.check_lname("coordinator");
  return addresses ? AreAddresses(word) : missing_operands == 0;
}

}  // namespace

void TakeOneValueEach(CLI::App* root) {
  for (CLI::Option* option : root->get_options([](CLI::Option* o) { return !o->get_positional(); })) {
    if (IsList(option)) option->allow_extra_args(false);
  }
  for (CLI::App* verb : root->get_subcommands([](CLI::App*) { return true; })) TakeOneValueEach(verb);
}

std::vector<std::string> RepeatListOptions(const CLI::App& root, const std::vector<std::string>& words) {
  std::vector<std::string> out;
  const CLI::App* verb = &root;
  const CLI::Option* list = nullptr;  // the option before this word
  size_t missing_operands = 0;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--" && list != nullptr) {  // ends only the list, not option parsing
      list = nullptr;
      continue;
    }
    if (word == "--") {
      out.insert(out.end(), words.begin() + static_cast<ptrdiff_t>(i), words.end());
      break;
    }
    if (word.size() > 1 && word[0] == '-') {
      const size_t equals = word.find('=');
      const CLI::Option* option = verb->get_option_no_throw(word.substr(0, equals));
      list = IsList(option) ? option : nullptr;
      out.push_back(word);
      const bool takes_next =
          option != nullptr && option->get_items_expected_min() > 0 && equals == word.npos;
      if (takes_next && i + 1 < words.size()) out.push_back(words[++i]);
      continue;
    }
    if (list != nullptr && IsNextValue(*list, word, missing_operands)) {
      out.push_back(absl::StrCat("--", list->get_lnames().front()));
      out.push_back(word);
      continue;
    }
    list = nullptr;
    out.push_back(word);
    if (const CLI::App* next = FindVerb(*verb, word); next != nullptr) {
      verb = next;
      missing_operands = CountOperands(*verb);
    } else if (missing_operands > 0) {
      --missing_operands;
    }
  }
  return out;
}

}  // namespace mainstay::ctl
