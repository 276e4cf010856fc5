#include "lib/backup/redis/loading.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"

namespace mainstay::backup::redis {

Settings SettingsToLoad(const Snapshot& snapshot, const StreamCut& cut, const Settings* known) {
  constexpr int64_t kUsualDatabases = 16;
  Settings out = snapshot.settings;
  if (known != nullptr) std::erase_if(out, [&](const auto& one) { return !known->contains(one.first); });
  int64_t databases = 0;
  if (!absl::SimpleAtoi(out["databases"], &databases)) databases = kUsualDatabases;
  out["databases"] = absl::StrCat(std::max(databases, cut.databases));  // it may have been raised since
  return out;
}

std::string ExitReason(absl::string_view log) {
  constexpr size_t kShownLines = 2, kShownBytes = 400;
  std::vector<absl::string_view> lines;
  bool crashed = false;
  for (absl::string_view line : absl::StrSplit(log, '\n', absl::SkipWhitespace())) {
    // A closed server keeps failing to reach its primary.
    if (absl::StrContains(line, "for SYNC") || absl::StrContains(line, "Unable to connect to")) continue;
    if (absl::StrContains(line, "BUG REPORT START")) {
      crashed = true;
      lines.clear();
      continue;
    }
    if (const size_t text = line.find(" # "); text != absl::string_view::npos) line.remove_prefix(text + 3);
    if (absl::StartsWith(line, "---") || absl::StartsWith(line, "!!! Software Failure")) continue;
    if (lines.size() == kShownLines && crashed) break;
    if (lines.size() == kShownLines) lines.erase(lines.begin());
    lines.push_back(line);
  }
  return Cut(absl::StrJoin(lines, " "), kShownBytes);
}

}  // namespace mainstay::backup::redis
