#include "lib/engine/postgres/sql/upgrade_output.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace mainstay::engine::postgres {

// A step is a line with its name and, after padding, its verdict. A paragraph follows the verdicts that warn. Other
// warnings begin with that word, wherever the line happens to be.
std::vector<std::string> PgUpgradeWarnings(absl::string_view out) {
  std::vector<std::string> warnings;
  bool open = false;
  for (absl::string_view line : absl::StrSplit(out, absl::ByAnyChar("\r\n"))) {
    line = absl::StripTrailingAsciiWhitespace(line);
    const auto verdict = [line](absl::string_view word) {
      return line == word || absl::EndsWith(line, absl::StrCat("  ", word));
    };
    if (verdict("warning") || verdict("notice")) {
      if (warnings.empty() || !warnings.back().empty()) warnings.emplace_back();
      open = true;
    } else if (const size_t at = absl::AsciiStrToLower(line).find("warning:"); at != std::string::npos) {
      if (warnings.empty() || !warnings.back().empty()) warnings.emplace_back();
      warnings.back() = std::string(absl::StripAsciiWhitespace(line.substr(at + sizeof "warning:" - 1)));
      open = true;
    } else if (verdict("ok") || verdict("fatal") || (line.empty() && open && !warnings.back().empty())) {
      open = false;
    } else if (open) {
      absl::StrAppend(&warnings.back(), warnings.back().empty() ? "" : " ", absl::StripAsciiWhitespace(line));
    }
  }
  std::erase(warnings, "");
  return warnings;
}

}  // namespace mainstay::engine::postgres
