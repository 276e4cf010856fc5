#include "lib/engine/redis/conf/settings_guard.h"

#include <mutex>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"
#include "lib/engine/redis/conf/conf.h"

namespace mainstay::engine::redis {
namespace {

// The number behind `mark`; 0 when there is none.
int NumberAfter(absl::string_view text, absl::string_view mark) {
  const size_t at = text.find(mark);
  if (at == absl::string_view::npos) return 0;
  text.remove_prefix(at + mark.size());
  size_t digits = 0;
  while (digits < text.size() && absl::ascii_isdigit(static_cast<unsigned char>(text[digits]))) ++digits;
  int number = 0;
  return absl::SimpleAtoi(text.substr(0, digits), &number) ? number : 0;
}

// YAML has more words for yes and no than redis.conf, and Helm writes `yes` as `true`.
std::string AsYesOrNo(const std::string& value, absl::string_view words) {
  if (!absl::StrContains(words, "must be 'yes' or 'no'")) return "";
  if (absl::EqualsIgnoreCase(value, "on")) return "yes";
  if (absl::EqualsIgnoreCase(value, "off")) return "no";
  bool truth = false;
  if (!absl::SimpleAtob(value, &truth)) return "";
  return truth ? "yes" : "no";
}

// Whether the error names a path in `value`, as errors about a missing module or certificate do.
bool IsAbout(absl::string_view words, const std::string& value) {
  for (const absl::string_view word : absl::StrSplit(value, ' ', absl::SkipEmpty()))
    if (absl::StartsWith(word, "/") && word.size() > 1 && absl::StrContains(words, word)) return true;
  return false;
}

// Whether the server may take that name although it is not in its table of settings (config.c).
bool IsOutsideTheTable(absl::string_view name) {
  constexpr absl::string_view kDirectives[] = {"loadmodule", "io-threads-do-reads",
                                               "list-max-ziplist-entries", "list-max-ziplist-value",
                                               "lua-replicate-commands"};
  // Redis' own modules use these prefixes, others usually "MODULE.".
  constexpr absl::string_view kOfModules[] = {"vset-", "search-", "ts-", "bf-", "cf-", "json-"};
  const auto begins = [&](absl::string_view prefix) { return absl::StartsWith(name, prefix); };
  return absl::c_linear_search(kDirectives, name) || absl::StrContains(name, '.') ||
         absl::c_any_of(kOfModules, begins);
}

}  // namespace

std::optional<ConfParseError> ReadConfParseError(absl::string_view output) {
  const size_t from = output.find("FATAL CONFIG FILE ERROR");
  if (from == absl::string_view::npos) return std::nullopt;
  output.remove_prefix(from);
  ConfParseError out;
  const std::vector<absl::string_view> lines = absl::StrSplit(output, '\n', absl::SkipEmpty());
  // "(Redis 7.0.15)"; Valkey says "(Version 9.1.0)".
  const size_t open = lines[0].find('('), space = lines[0].find(' ', open), close = lines[0].find(')', open);
  if (close != absl::string_view::npos && space < close)
    out.server = ParseVersion(absl::StartsWith(lines[0].substr(open), "(Version "),
                              lines[0].substr(space + 1, close - space - 1));
  for (size_t i = 1; i < lines.size(); ++i) {
    if (out.line == 0) {
      out.line = NumberAfter(lines[i], "at line ");
    } else if (!absl::StartsWith(lines[i], ">>>")) {  // ">>>" echoes the refused line
      absl::StrAppend(&out.words, out.words.empty() ? "" : "; ", absl::StripAsciiWhitespace(lines[i]));
    }
  }
  if (out.line == 0) return std::nullopt;
  out.words = Cut(out.words, 300);
  return out;
}

Settings SettingsGuard::Plain(Settings settings, std::vector<std::string>* told) {
  told->clear();
  for (auto it = settings.parameters.begin(); it != settings.parameters.end();) {
    it->second = PlainValue(it->second);
    const std::optional<Substitute> instead = SubstituteFor(it->first, it->second);
    if (!instead.has_value()) {
      ++it;
      continue;
    }
    told->push_back(absl::StrCat("redis.parameters.", it->first, " = '", Cut(it->second, 100),
                                 "' is not in force: ", instead->why, ". Remove it"));
    it->second = instead->value;
    it = instead->value.empty() ? settings.parameters.erase(it) : std::next(it);
  }
  CapBusyThreshold(settings.hung_after, &settings.parameters);
  return settings;
}

SettingsGuard::SettingsGuard(std::string path, Settings configured)
    : BasicSettingsGuard({"redis", "Redis"}, std::move(path)) {
  configured_ = active_ = Plain(std::move(configured), &harmful_);
}

void SettingsGuard::Configure(Settings configured) {
  const std::lock_guard<std::mutex> guard(mutex_);
  configured_ = Plain(std::move(configured), &harmful_);
}

void SettingsGuard::Take() {
  const std::lock_guard<std::mutex> guard(mutex_);
  Activate();
  validated_ = false;
}

std::set<std::string> SettingsGuard::Unknown() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return unknown_;
}

std::optional<Parameters> SettingsGuard::Accepted() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (!accepted_.has_value()) return std::nullopt;
  return accepted_->parameters;
}

std::vector<std::string> SettingsGuard::Harmful() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return harmful_;
}

void SettingsGuard::MarkUnvalidated() {
  const std::lock_guard<std::mutex> guard(mutex_);
  validated_ = false;
  unknown_.clear();
  KeepDatabases();
}

// Refuses to lower `databases`. A server with fewer databases than its data use fails to start, or replays
// keys of a missing database into another one.
void SettingsGuard::KeepDatabases() {
  if (!accepted_.has_value()) return;
  constexpr char kName[] = "databases";
  constexpr int kDefault = 16;
  const std::string* former = AcceptedValue(kName);
  int before = kDefault, now = kDefault;
  if (former != nullptr && !absl::SimpleAtoi(*former, &before)) return;
  const auto it = active_.parameters.find(kName);
  if (it != active_.parameters.end() && !absl::SimpleAtoi(it->second, &now)) return;
  if (now >= before) return;
  if (it == active_.parameters.end()) {
    active_.parameters[kName] = *former;
    return;
  }
  Revert(kName, "with fewer databases keys would end up in the wrong one; it can only be raised", "Mainstay");
}

bool SettingsGuard::RefuseLocked(const std::string& name, absl::string_view error_text) {
  const auto it = active_.parameters.find(name);
  if (it == active_.parameters.end()) return IsPreset(name) && unknown_.insert(name).second;
  if (const std::string meant = AsYesOrNo(it->second, error_text); !meant.empty() && meant != it->second) {
    it->second = meant;
    return true;
  }
  return Revert(name, error_text);
}

bool SettingsGuard::Refuse(const std::string& name, absl::string_view error_text) {
  const std::lock_guard<std::mutex> guard(mutex_);
  return RefuseLocked(name, error_text);
}

bool SettingsGuard::RefuseIfUnknown(const std::string& name, const ServerVersion& server,
                                    const ConfParser& parse) {
  if (server.valkey || server.major < 8 || IsOutsideTheTable(name)) return false;
  // Without a value the parser judges the name itself. A known one has the "wrong number of arguments".
  const std::optional<ConfParseError> error = parse(name + "\n");
  return error.has_value() && error->line == 1 && absl::StartsWith(error->words, "Bad directive") &&
         Refuse(name, error->words);
}

bool SettingsGuard::StartFailed(absl::string_view error_text) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (UndoFallback()) return false;  // the start failed without the suspects too
  const std::vector<std::string> unproven = UnprovenParameters();
  std::vector<std::string> blamed;
  for (const std::string& name : unproven)
    if (IsAbout(error_text, active_.parameters.at(name))) blamed.push_back(name);
  for (const std::string& name : blamed) RefuseLocked(name, error_text);
  if (!blamed.empty()) return true;
  if (unproven.empty()) return false;
  BeginFallback();
  if (unproven.size() == 1) return RefuseLocked(unproven[0], error_text);
  active_ = configured_;
  RevertAll();
  const bool defaults = active_.parameters.empty();
  std::vector<std::string> ignored;
  active_ = Plain(std::move(active_), &ignored);
  problems_.push_back(absl::StrCat(
      "Redis does not start (", RedactLocked(error_text),
      ") with one of these redis.parameters: ", Cut(absl::StrJoin(unproven, ", "), 400), ". ",
      defaults ? "Defaults are" : "The last working settings are", " in force until they are corrected"));
  return true;
}

absl::Status SettingsGuard::Ran(const Parameters& in_force) {
  const WorkingSettings working{.parameters = in_force};
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    KeepFallback();
    if (!Accept(working)) return absl::OkStatus();
  }
  return Save(working);
}

bool SettingsGuard::HasUnprovenTls() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  const std::vector<std::string> unproven = UnprovenParameters();
  return std::any_of(unproven.begin(), unproven.end(),
                     [](const auto& name) { return name.starts_with("tls-"); });
}

}  // namespace mainstay::engine::redis
