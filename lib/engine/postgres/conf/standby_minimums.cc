#include "lib/engine/postgres/conf/standby_minimums.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/engine/postgres/conf/conf.h"

namespace mainstay::engine::postgres {
namespace {

int64_t ValueOf(const StandbyMinimums& of, const std::string& name, int64_t otherwise) {
  const auto it = of.find(name);
  return it == of.end() ? otherwise : it->second;
}

std::optional<int64_t> ConfiguredValue(const Settings& settings, absl::string_view name) {
  std::optional<int64_t> value;
  int64_t number = 0;
  if (absl::SimpleAtoi(PresetOf(name), &number)) value = number;
  for (const auto& [configured, text] : settings.parameters)
    if (absl::EqualsIgnoreCase(configured, name) && absl::SimpleAtoi(text, &number)) value = number;
  return value;
}

void AppendMismatch(std::string* out, const std::string& name, int64_t runs, int64_t wanted) {
  absl::StrAppend(out, out->empty() ? "" : ", ", name, " = ", wanted, " instead of ", runs);
}

}  // namespace

StandbyMinimums ConfiguredMinimums(const Settings& settings, const StandbyMinimums& defaults) {
  StandbyMinimums out;
  for (const char* name : {"max_connections", "max_worker_processes", "max_wal_senders",
                           "max_prepared_transactions", "max_locks_per_transaction"})
    out[name] = ConfiguredValue(settings, name).value_or(ValueOf(defaults, name, 0));
  return out;
}

StandbyMinimums LeftToDefaults(const Settings& settings, const StandbyMinimums& least) {
  StandbyMinimums out;
  for (const auto& [name, bound] : least)
    if (bound > 0 && !ConfiguredValue(settings, name).has_value()) out[name] = bound;
  return out;
}

StandbyMinimums RaisedToMinimums(const Settings& settings, const StandbyMinimums& least) {
  StandbyMinimums out;
  for (const auto& [name, value] : ConfiguredMinimums(settings, {}))
    if (const int64_t bound = ValueOf(least, name, 0); value < bound) out[name] = bound;
  return out;
}

bool BelowMinimums(const StandbyMinimums& running, const StandbyMinimums& least) {
  return std::any_of(running.begin(), running.end(),
                     [&](const auto& r) { return r.second < ValueOf(least, r.first, 0); });
}

std::string StandbyRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& least) {
  std::string out;
  for (const auto& [name, runs] : running) {
    const int64_t bound = ValueOf(least, name, 0);
    const int64_t wanted = std::max(ValueOf(configured, name, runs), bound);
    if (runs < bound || runs > wanted) AppendMismatch(&out, name, runs, wanted);
  }
  return out;
}

std::string PrimaryRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& held) {
  std::string out;
  for (const auto& [name, runs] : running) {
    const int64_t wanted = ValueOf(configured, name, runs);
    if (held.count(name) > 0 && runs > wanted) AppendMismatch(&out, name, runs, wanted);
  }
  return out;
}

std::string WithoutLowerValues(absl::string_view text, const StandbyMinimums& least) {
  std::string out;
  bool any = false;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" \t='"), absl::SkipEmpty());
    int64_t value = 0;
    if (words.size() == 2 && absl::SimpleAtoi(words[1], &value) &&
        value < ValueOf(least, absl::AsciiStrToLower(words[0]), 0)) {
      any = true;
      continue;
    }
    absl::StrAppend(&out, out.empty() ? "" : "\n", line);
  }
  return any ? out : std::string(text);
}

std::string AtLeast(absl::string_view text, const StandbyMinimums& least) {
  std::string out;
  for (const auto& [name, value] : least) absl::StrAppend(&out, name, " = ", value, "\n");
  return absl::StrCat(out, WithoutLowerValues(text, least));
}

}  // namespace mainstay::engine::postgres
