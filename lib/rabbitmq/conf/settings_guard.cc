#include "lib/rabbitmq/conf/settings_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/refused_setting.h"
#include "lib/base/secrets.h"
#include "lib/base/strings.h"

namespace mainstay::rabbitmq {
namespace {

constexpr size_t kMaxSettingsBytes = 4 << 20;

// Strips a log line's prefix (time, level, process) and a leading list dash.
absl::string_view Bare(absl::string_view line) {
  if (const size_t at = line.find("> "); absl::StartsWith(line, "20") && at != absl::string_view::npos)
    line.remove_prefix(at + 2);
  line = absl::StripAsciiWhitespace(line);
  absl::ConsumePrefix(&line, "- ");
  return line;
}

std::vector<absl::string_view> BareLines(absl::string_view words) {
  std::vector<absl::string_view> out;
  for (const absl::string_view line : absl::StrSplit(words, '\n'))
    if (const absl::string_view bare = Bare(line); !bare.empty()) out.push_back(bare);
  return out;
}

}  // namespace

std::map<std::string, std::string> RefusedParameters(absl::string_view words,
                                                     const std::map<std::string, std::string>& parameters) {
  std::map<std::string, std::string> out;
  const std::vector<absl::string_view> lines = BareLines(words);
  for (size_t i = 0; i < lines.size(); ++i) {
    for (const auto& [name, value] : parameters) {
      // "Conf file attempted to set unknown variable: NAME"
      if (absl::EndsWith(lines[i], absl::StrCat("unknown variable: ", name))) {
        out[name] = "there is no such setting";
      } else if (absl::EndsWith(lines[i], absl::StrCat("transforming datatype for: ", name))) {
        // The reason is the next line, where there is one.
        const bool has_reason = i + 1 < lines.size() && absl::StrContains(lines[i + 1], "\"");
        out[name] = has_reason ? std::string(lines[i + 1]) : "its value has the wrong type";
      } else if (absl::StartsWith(lines[i], absl::StrCat(name, " "))) {
        // "NAME invalid, file does not exist or cannot be read by the node"
        out[name] = std::string(absl::StripAsciiWhitespace(lines[i].substr(name.size())));
      }
    }
  }
  return out;
}

std::string BootError(absl::string_view words) {
  std::vector<std::string> listed;
  // RabbitMQ prints the error twice, to its log and line by line to standard error. The log's copy may arrive
  // in the middle of the other, so the longest copy counts.
  std::string startup, copy, last;
  absl::string_view first_line;
  bool goes_on = false;  // a term over several lines
  for (const absl::string_view line : absl::StrSplit(words, '\n')) {
    const absl::string_view bare = Bare(line);
    if (bare.empty() || bare.find_first_not_of('=') == absl::string_view::npos) {
      goes_on = false;
      continue;
    }
    if (absl::StrContains(line, "  - ") && std::find(listed.begin(), listed.end(), bare) == listed.end())
      listed.emplace_back(bare);
    if (first_line.empty() &&
        (absl::StartsWith(bare, "Error during startup:") || absl::StartsWith(bare, "error:")))
      first_line = bare;
    if (bare == first_line) {
      copy = std::string(bare);
      goes_on = true;
    } else if (goes_on) {
      absl::StrAppend(&copy, absl::EndsWith(copy, "{") ? "" : " ", bare);
    }
    if (copy.size() > startup.size()) startup = copy;
    last = std::string(bare);
  }
  return Cut(!listed.empty() ? absl::StrJoin(listed, "; ") : !startup.empty() ? startup : last, 400);
}

std::optional<Settings> SettingsGuard::Load(const std::string& path) {
  const auto text = ReadFile(path, kMaxSettingsBytes);
  const auto json = text.ok() ? ParseJson(*text, kMaxSettingsBytes) : absl::StatusOr<Json>(text.status());
  if (!json.ok() || !json->is_object()) return std::nullopt;
  const auto parameters = json->find("parameters");
  const auto plugins = JsonView(&*json, "settings").Strings("plugins", 1000, 256);
  if (parameters == json->end() || !parameters->is_object() || !plugins.ok()) return std::nullopt;
  Settings out{.parameters = {}, .plugins = *plugins};
  for (const auto& [name, value] : parameters->items())
    if (value.is_string()) out.parameters[name] = value.get<std::string>();
  return out;
}

SettingsGuard::SettingsGuard(std::string path, Settings configured)
    : path_(std::move(path)),
      configured_(std::move(configured)),
      active_(configured_),
      accepted_(Load(path_)) {
  validated_ = accepted_ == configured_;
}

void SettingsGuard::Configure(Settings configured) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (configured == configured_ && !suspected_) return;
  failures_ = 0;
  suspected_ = false;
  configured_ = active_ = std::move(configured);
  problems_.clear();
  before_failure_.reset();
  validated_ = accepted_ == configured_;
}

Settings SettingsGuard::Next() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return active_;
}

Settings SettingsGuard::Starting() {
  const std::lock_guard<std::mutex> guard(mutex_);
  begun_ = active_;
  return active_;
}

std::vector<std::string> SettingsGuard::Problems() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return problems_;
}

std::optional<std::map<std::string, std::string>> SettingsGuard::Unvalidated() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (validated_) return std::nullopt;
  return active_.parameters;
}

void SettingsGuard::RefuseLocked(const std::string& name, const std::string& words) {
  if (active_.parameters.count(name) == 0) return;
  const std::string why = Cut(words, 300);
  problems_.push_back(Replace({"rabbitmq", "RabbitMQ", name, why},
                              accepted_.has_value() ? &accepted_->parameters : nullptr, &active_.parameters));
}

void SettingsGuard::MarkValidated(const std::map<std::string, std::string>& asked, absl::string_view words) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (asked != active_.parameters) return;  // the configuration has changed since
  const auto refused = RefusedParameters(words, active_.parameters);
  for (const auto& [name, reason] : refused) RefuseLocked(name, reason);
  validated_ = refused.empty();  // otherwise validate again: type errors hide value errors
}

std::string SettingsGuard::RedactedError(absl::string_view words) const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return RedactedErrorLocked(words);
}

std::string SettingsGuard::RedactedErrorLocked(absl::string_view words) const {
  const std::string error = WithoutSecrets(BootError(words), configured_.parameters);
  return accepted_.has_value() ? WithoutSecrets(error, accepted_->parameters) : error;
}

bool SettingsGuard::StartFailed(absl::string_view words) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (before_failure_.has_value()) {  // the fallback failed too: undo it
    active_ = std::move(before_failure_->settings);
    problems_ = std::move(before_failure_->problems);
    before_failure_.reset();
    suspected_ = false;
    return false;
  }
  const auto refused = RefusedParameters(words, active_.parameters);
  for (const auto& [name, reason] : refused) RefuseLocked(name, reason);
  if (!refused.empty()) return true;
  const Settings before = accepted_.value_or(Settings{});
  // Fall back only once: settings that proved not to be the cause are not suspected again.
  if (active_ == before || ++failures_ != kPatience) return false;
  std::vector<std::string> unproven;
  for (const auto& [name, value] : active_.parameters) {
    const auto former = before.parameters.find(name);
    if (former == before.parameters.end() || former->second != value)
      unproven.push_back(absl::StrCat("parameters.", name));
  }
  for (const std::string& plugin : active_.plugins)
    if (std::find(before.plugins.begin(), before.plugins.end(), plugin) == before.plugins.end())
      unproven.push_back(absl::StrCat("plugins: ", plugin));
  before_failure_ = Suspects{active_, problems_};
  suspected_ = true;
  active_ = before;
  problems_.push_back(absl::StrCat(
      "RabbitMQ does not start (", RedactedErrorLocked(words), ") with the changed settings in rabbitmq: ",
      Cut(unproven.empty() ? "a setting was removed" : absl::StrJoin(unproven, ", "), 400), ". ",
      accepted_.has_value() ? "The last working configuration is" : "Defaults are",
      " in force until it is corrected, or tried again by `mainstay reload`"));
  return true;
}

absl::Status SettingsGuard::Ran() {
  Settings now;
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    before_failure_.reset();
    failures_ = 0;
    if (suspected_) return absl::OkStatus();  // the next agent tries the configured ones again
    if (!begun_.has_value() || accepted_ == begun_) return absl::OkStatus();
    accepted_ = now = *begun_;
    validated_ = validated_ || accepted_ == active_;
  }
  OrderedJson json;
  json["schema"] = 1;
  json["parameters"] = now.parameters;
  json["plugins"] = now.plugins;
  return AtomicWriteFile(path_, DumpJson(json) + "\n", {.mode = 0600});
}

}  // namespace mainstay::rabbitmq
