#include "lib/engine/postgres/conf/overrides.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/sql/risks.h"

namespace mainstay::engine::postgres {
namespace {

constexpr size_t kMaxOverrides = 10;

// Commands and connection strings may hold passwords, so only plain words and numbers are shown.
std::string ShownValue(const std::string& value) {
  const bool plain =
      !value.empty() && value.size() <= 40 && std::all_of(value.begin(), value.end(), [](char c) {
        return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '-' || c == '_';
      });
  return plain ? value : "another value";
}

std::string HowToUndo(const SettingSource& winner) {
  if (winner.file.empty()) return absl::StrCat("Run `ALTER ROLE ALL RESET ", winner.name, "` on the primary");
  const bool by_sql = absl::EndsWith(winner.file, "/postgresql.auto.conf");
  return absl::StrCat("On this member, remove it from that file",
                      by_sql ? absl::StrCat(" (`ALTER SYSTEM RESET ", winner.name, "`)") : "",
                      " and run `mainstay reload`");
}

}  // namespace

std::vector<std::string> OverrideWarnings(const std::vector<SettingSource>& sources,
                                          const std::map<std::string, std::string>& configured) {
  const std::string own_file = absl::StrCat("/", kConfName);
  std::map<std::string, const SettingSource*> ours, last;
  for (const SettingSource& source : sources) {
    last[source.name] = &source;
    if (absl::EndsWith(source.file, own_file)) ours[source.name] = &source;
  }
  std::vector<std::string> out;
  for (const auto& [name, own] : ours) {
    const SettingSource& winner = *last[name];
    if (absl::EqualsIgnoreCase(winner.value, own->value) || out.size() >= kMaxOverrides) continue;
    const auto entry = std::find_if(configured.begin(), configured.end(), [&](const auto& parameter) {
      return absl::EqualsIgnoreCase(parameter.first, winner.name);
    });
    const std::string sets = absl::StrCat(winner.file.empty() ? "ALTER ROLE ALL" : Readable(winner.file),
                                          " sets ", name, " to ", ShownValue(winner.value));
    if (entry != configured.end()) {
      out.push_back(absl::StrCat("postgresql.parameters.", entry->first, " is overridden: ", sets, ". ",
                                 HowToUndo(winner)));
    } else if (const ConfProblem refused = CheckParameter(name, winner.value); !refused.what.empty()) {
      out.push_back(absl::StrCat(sets, ", which ", refused.what, ". ", HowToUndo(winner)));
    }
  }
  return out;
}

}  // namespace mainstay::engine::postgres
