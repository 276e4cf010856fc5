#include "lib/engine/postgres/conf/settings_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/refused_setting.h"
#include "lib/base/secrets.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/conf/conf.h"

namespace mainstay::engine::postgres {
namespace {

constexpr size_t kMaxSettingsBytes = 4 << 20;
constexpr char kRejectAll[] = "host all all all reject";

bool IsNamed(absl::string_view text, absl::string_view name) {
  const auto inside = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.';
  };
  for (size_t at = text.find(name); at != absl::string_view::npos; at = text.find(name, at + 1)) {
    const size_t end = at + name.size();
    if ((at == 0 || !inside(text[at - 1])) && (end == text.size() || !inside(text[end]))) return true;
  }
  return false;
}

// `..."/v/data/mainstay.conf" line 17` in any language: the first number after the file's name.
size_t LineOf(absl::string_view words) {
  const size_t at = words.find(kConfName);
  if (at == absl::string_view::npos) return 0;
  words.remove_prefix(at + absl::string_view(kConfName).size());
  size_t from = 0;
  while (from < words.size() && !absl::ascii_isdigit(static_cast<unsigned char>(words[from]))) ++from;
  size_t to = from;
  while (to < words.size() && absl::ascii_isdigit(static_cast<unsigned char>(words[to]))) ++to;
  size_t line = 0;
  return absl::SimpleAtoi(words.substr(from, to - from), &line) ? line : 0;
}

}  // namespace

std::string Sentence(absl::string_view words) {
  std::string out;
  for (absl::string_view line : absl::StrSplit(words, '\n', absl::SkipEmpty())) {
    for (const absl::string_view level : {"FATAL:", "PANIC:", "ERROR:", "LOG:", "HINT:"}) {
      if (const size_t at = line.find(level); at != absl::string_view::npos)
        line = line.substr(at + level.size());
    }
    absl::StrAppend(&out, out.empty() ? "" : "; ", absl::StripAsciiWhitespace(line));
  }
  return Cut(out, 400);
}

std::vector<std::string> BlamedParameters(absl::string_view words, absl::string_view conf,
                                          const std::map<std::string, std::string>& parameters) {
  std::vector<std::string> out;
  const std::vector<absl::string_view> lines = absl::StrSplit(conf, '\n');
  const auto blame = [&](const std::string& name) {
    if (std::find(out.begin(), out.end(), name) == out.end()) out.push_back(name);
  };
  const auto blame_if = [&](const auto& fits) {
    for (const auto& [name, value] : parameters)
      if (fits(absl::AsciiStrToLower(name), value)) blame(name);
  };
  for (const absl::string_view line : absl::StrSplit(words, '\n')) {
    if (const size_t number = LineOf(line); number > 0 && number <= lines.size()) {
      const absl::string_view of = lines[number - 1].substr(0, lines[number - 1].find(' '));
      blame_if([&](const std::string& name, const std::string&) { return name == of; });
    }
  }
  if (!out.empty()) return out;
  blame_if([&](const std::string& name, const std::string&) { return IsNamed(words, name); });
  if (!out.empty()) return out;
  const std::vector<absl::string_view> quoted = absl::StrSplit(words, '"');
  for (size_t i = 1; i + 1 < quoted.size(); i += 2) {
    if (quoted[i].empty()) continue;
    blame_if(
        [&](const std::string&, const std::string& value) { return absl::StrContains(value, quoted[i]); });
  }
  return out;
}

std::optional<SettingsGuard::Accepted> SettingsGuard::Load(const std::string& path) {
  const auto text = ReadFile(path, kMaxSettingsBytes);
  const auto json = text.ok() ? ParseJson(*text, kMaxSettingsBytes) : absl::StatusOr<Json>(text.status());
  if (!json.ok() || !json->is_object()) return std::nullopt;
  const auto parameters = json->find("parameters");
  const auto hba = JsonView(&*json, "settings").Strings("hba", 100'000, kMaxSettingsBytes);
  if (parameters == json->end() || !parameters->is_object() || !hba.ok()) return std::nullopt;
  Accepted out{.parameters = {}, .hba = *hba};
  for (const auto& [name, value] : parameters->items()) {
    if (!value.is_string()) return std::nullopt;
    out.parameters[name] = value.get<std::string>();
  }
  return out;
}

SettingsGuard::SettingsGuard(std::string path, Settings configured)
    : path_(std::move(path)), next_(std::move(configured)), accepted_(Load(path_)) {
  Take();
}

void SettingsGuard::Configure(Settings configured) {
  const std::lock_guard<std::mutex> guard(mutex_);
  next_ = std::move(configured);
}

void SettingsGuard::Take() {
  const std::lock_guard<std::mutex> guard(mutex_);
  // A successful start proves the settings, even if Ran() has not been called yet.
  if (std::exchange(start_, Start::kNone) == Start::kDone)
    accepted_ = Accepted{active_.parameters, active_.hba};
  if (next_.has_value()) configured_ = *std::exchange(next_, std::nullopt);
  active_ = configured_;
  problems_.clear();
  before_failure_.reset();
  validated_ = Unchanged();
  ran_ = false;
}

Settings SettingsGuard::Active() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return active_;
}

std::vector<std::string> SettingsGuard::Problems() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return problems_;
}

bool SettingsGuard::validated() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return validated_;
}

bool SettingsGuard::ran() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return ran_;
}

bool SettingsGuard::Unchanged() const {
  return accepted_.has_value() && *accepted_ == Accepted{active_.parameters, active_.hba};
}

bool SettingsGuard::RefuseLocked(const std::string& name, absl::string_view words) {
  if (active_.parameters.count(name) == 0) return false;
  const std::string sentence = Sentence(words);
  problems_.push_back(Replace({"postgresql", "PostgreSQL", name, sentence},
                              accepted_.has_value() ? &accepted_->parameters : nullptr, &active_.parameters));
  return true;
}

bool SettingsGuard::Refuse(absl::string_view words, absl::string_view conf) {
  const std::lock_guard<std::mutex> guard(mutex_);
  bool any = false;
  for (const std::string& name : BlamedParameters(words, conf, active_.parameters)) {
    // Of several lines only the one about this parameter, with its hint.
    std::string about;
    bool its = false;
    for (const absl::string_view line : absl::StrSplit(words, '\n')) {
      if (!absl::StrContains(line, "HINT:")) {
        const auto of_line = BlamedParameters(line, conf, active_.parameters);
        its = std::find(of_line.begin(), of_line.end(), name) != of_line.end();
      }
      if (its) absl::StrAppend(&about, line, "\n");
    }
    any = RefuseLocked(name, about.empty() ? words : absl::string_view(about)) || any;
  }
  return any;
}

void SettingsGuard::RefuseParameter(const std::string& name, absl::string_view words) {
  const std::lock_guard<std::mutex> guard(mutex_);
  for (const auto& [have, value] : active_.parameters) {
    if (!absl::EqualsIgnoreCase(have, name)) continue;
    const std::string exact = have;
    RefuseLocked(exact, words);
    return;
  }
}

void SettingsGuard::KeepFormerHba() {
  const std::vector<std::string> refused = std::exchange(active_.hba, {});
  if (accepted_.has_value() && accepted_->hba != refused) {
    active_.hba = accepted_->hba;
  } else {
    active_.hba = {kRejectAll};
  }
}

void SettingsGuard::RefuseHba(absl::string_view line, absl::string_view words) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (before_failure_.has_value()) {  // hba caused the failed start: restore the parameters
    active_.parameters = std::move(before_failure_->parameters);
    problems_ = std::move(before_failure_->problems);
    before_failure_.reset();
  }
  if (active_.hba == configured_.hba) KeepFormerHba();
  const bool former = accepted_.has_value() && active_.hba == accepted_->hba;
  problems_.push_back(absl::StrCat(
      "postgresql.hba: '", RedactHbaLine(line), "' is refused by PostgreSQL (", Sentence(words), "). ",
      former ? "The former lines stay in force until it is corrected"
             : "Until it is corrected nobody but the members can connect over the network"));
}

void SettingsGuard::MarkValidated() {
  const std::lock_guard<std::mutex> guard(mutex_);
  validated_ = true;
}

std::string SettingsGuard::Summarize(absl::string_view words) const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return SummarizeLocked(words);
}

std::string SettingsGuard::SummarizeLocked(absl::string_view words) const {
  const std::string sentence = WithoutSecrets(Sentence(words), configured_.parameters);
  return accepted_.has_value() ? WithoutSecrets(sentence, accepted_->parameters) : sentence;
}

bool SettingsGuard::StartFailed(absl::string_view words) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (Unchanged() || (!accepted_.has_value() && active_.parameters.empty() && active_.hba.empty()))
    return false;
  before_failure_ = Blame{active_.parameters, problems_};
  if (accepted_.has_value()) {
    active_.parameters = accepted_->parameters;
    active_.hba = accepted_->hba;
  } else {
    active_.parameters.clear();
    if (!active_.hba.empty()) active_.hba = {kRejectAll};
  }
  problems_ = {absl::StrCat(
      "PostgreSQL does not start with the configured postgresql.parameters and postgresql.hba (",
      SummarizeLocked(words), "). ", accepted_.has_value() ? "The last working settings are" : "Defaults are",
      " in force until they are corrected")};
  validated_ = true;
  return true;
}

void SettingsGuard::TryHbaAgain() {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (before_failure_.has_value()) active_.hba = configured_.hba;
}

void SettingsGuard::Starting() {
  const std::lock_guard<std::mutex> guard(mutex_);
  ran_ = false;
  start_ = Start::kBegun;
}

void SettingsGuard::Started() {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (start_ == Start::kBegun) start_ = Start::kDone;
}

absl::Status SettingsGuard::Ran(const std::vector<std::string>& pending) {
  Accepted now;
  {
    const std::lock_guard<std::mutex> guard(mutex_);
    ran_ = true;
    before_failure_.reset();
    now = {active_.parameters, active_.hba};
    for (auto it = now.parameters.begin(); it != now.parameters.end();) {
      const bool waits = std::any_of(pending.begin(), pending.end(), [&](const std::string& name) {
        return absl::EqualsIgnoreCase(name, it->first);
      });
      const bool known = accepted_.has_value() && accepted_->parameters.count(it->first) > 0;
      if (waits && known) it->second = accepted_->parameters[it->first];
      it = waits && !known ? now.parameters.erase(it) : std::next(it);
    }
    const bool kept = accepted_ == now;
    accepted_ = now;
    validated_ = Unchanged();
    if (kept) return absl::OkStatus();
  }
  OrderedJson json;
  json["schema"] = 1;
  json["parameters"] = now.parameters;
  json["hba"] = now.hba;
  return AtomicWriteFile(path_, DumpJson(json) + "\n", {.mode = 0600});
}

}  // namespace mainstay::engine::postgres
