#include "agent/ctl/completion.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::ctl {
namespace {

constexpr char kFiles[] = ":files";

// clang-format off
constexpr char kBash[] = R"script(# bash completion for mainstay: eval "$(mainstay completion bash)"
_mainstay() {
  local IFS=$'\n' cur=${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=($("${COMP_WORDS[0]}" __complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f 1))
  if [[ ${COMPREPLY[0]-} == :files ]]; then
    compopt -o filenames
    COMPREPLY=($(compgen -f -- "$cur"))
  fi
}
complete -F _mainstay mainstay
)script";

constexpr char kZsh[] = R"script(#compdef mainstay
# zsh completion for mainstay: eval "$(mainstay completion zsh)", after compinit
_mainstay() {
  local -a lines found
  local line
  lines=("${(@f)$("${words[1]}" __complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ ${lines[1]-} == :files ]]; then
    _files
    return
  fi
  for line in $lines; do
    found+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
  done
  _describe -V mainstay found
}
compdef _mainstay mainstay
)script";

constexpr char kFish[] = R"script(# fish completion for mainstay: mainstay completion fish | source
function __mainstay_complete
  set -l words (commandline -opc)
  set -l cur (commandline -ct)
  set -l found ($words[1] __complete -- $words[2..-1] "$cur" 2>/dev/null)
  if test "$found[1]" = :files
    __fish_complete_path "$cur"
  else
    printf '%s\n' $found
  end
end
complete -c mainstay -f -a '(__mainstay_complete)'
)script";
// clang-format on

// Collects the candidates that start with the word typed so far.
class Candidates {
 public:
  explicit Candidates(std::string begun) : begun_(std::move(begun)) {}
  void Add(const std::string& word, const std::string& help = "") {
    if (!absl::StartsWith(word, begun_)) return;
    out_.push_back(help.empty() ? word : absl::StrCat(word, "\t", help));
  }
  void AddAll(const std::vector<std::string>& words) {
    for (const std::string& word : words) Add(word);
  }
  std::vector<std::string> Take() { return std::move(out_); }

 private:
  const std::string begun_;
  std::vector<std::string> out_;
};

void AddValues(const Option& option, const std::vector<std::string>& words, const Names& names,
               Candidates* found) {
  if (!option.values.empty()) return found->AddAll(option.values);
  const std::string name = option.LongName();
  if (name == "--cluster" || name == "--context") return found->AddAll(names(name.substr(2), words));
}

bool TakesFile(const std::string& name) {
  return name == "--config" || name == "--file" || name == "--dir" ||
         (absl::StartsWith(name, "--tls-") && name != "--tls-name");
}

}  // namespace

std::string CompletionScript(const std::string& shell) {
  return shell == "bash" ? kBash : shell == "zsh" ? kZsh : shell == "fish" ? kFish : "";
}

std::vector<std::string> Complete(const Grammar& root, const std::vector<std::string>& words,
                                  const Names& names) {
  const std::string begun = words.empty() ? "" : words.back();
  const Grammar* at = &root;
  const Option* wants = nullptr;  // the option whose value comes next
  size_t operands = 0;
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    if (wants != nullptr) {
      wants = nullptr;
      continue;
    }
    if (absl::StartsWith(words[i], "-")) {
      const Option* option = at->FindOption(words[i]);
      wants = option != nullptr && !option->hidden && option->TakesValue() ? option : nullptr;
      continue;
    }
    if (const Grammar* verb = at->FindVerb(words[i]); verb != nullptr) {
      at = verb;
    } else {
      ++operands;
    }
  }
  const Option* operand = nullptr;
  for (const Option& o : at->options) {
    if (o.IsOperand()) operand = &o;
  }
  Candidates found(begun);
  if (wants != nullptr) {
    if (TakesFile(wants->LongName())) return {kFiles};
    AddValues(*wants, words, names, &found);
  } else if (absl::StartsWith(begun, "-")) {
    found.Add("--help", "Print this help message and exit");  // the parser adds it to every verb
    for (const Option& o : at->options) {
      if (!o.hidden && !o.IsOperand()) found.Add(o.LongName(), o.help);
    }
  } else if (!at->verbs.empty()) {
    for (const Grammar& v : at->verbs) found.Add(v.name, v.help);
  } else if (operands == 0 && operand != nullptr) {
    found.AddAll(operand->values.empty() ? names(operand->names, words) : operand->values);
  }
  return found.Take();
}

}  // namespace mainstay::ctl
