// Keeps a server running when its configuration is wrong: a typo causes a warning, never a member that does
// not start. The guard has three versions of the settings:
//
//   configured   what the user wants
//   active       what goes into the server's files: the configured ones, less what the server refused
//   accepted     what a server last ran with; kept on disk for the next agent
//
// A refused parameter keeps its accepted value, or the server's default, and stays in Problems() until the
// configured settings are activated again. If a start fails and no parameter is named, the guard falls back to
// the accepted settings as a whole; that is undone if they prove not to be the cause.
//
// Each server's SettingsGuard derives from this. It parses that server's errors, and decides when to fall back.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_SETTINGS_GUARD_H_

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/base/refused_setting.h"
#include "lib/base/secrets.h"
#include "lib/settings/working_settings.h"

namespace mainstay {

// Of `Settings`, the member `parameters` and one list are guarded. The other members pass through.
template <typename Settings>
class BasicSettingsGuard {
 public:
  Settings Active() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return active_;
  }
  // One line each: name, value, the server's error, and the value in force.
  std::vector<std::string> Problems() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return problems_;
  }
  // The server's parser accepts the active settings, or a server ran with them.
  bool validated() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return validated_;
  }
  void MarkValidated() {
    const std::lock_guard<std::mutex> lock(mutex_);
    validated_ = true;
  }
  // Removes the values of secret parameters from the server's message.
  std::string Redact(absl::string_view error_text) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return RedactLocked(error_text);
  }

 protected:
  struct Server {
    absl::string_view section;                           // of the configuration: "redis"
    absl::string_view name;                              // "Redis"
    absl::string_view list_key;                          // see working_settings.h
    std::vector<std::string> Settings::*list = nullptr;  // null: it has no list
  };
  // `path` keeps the accepted settings. A file that cannot be read counts as missing.
  BasicSettingsGuard(const Server& server, std::string path)
      : accepted_(LoadWorkingSettings(path, server.list_key)), server_(server), path_(std::move(path)) {}

  // The following functions need `mutex_`.

  // Makes the configured settings active, and forgets what was refused.
  void Activate() {
    active_ = configured_;
    problems_.clear();
    before_failure_.reset();
    validated_ = ActiveAreAccepted();
  }
  WorkingSettings Guarded(const Settings& settings) const {
    return {settings.parameters,
            server_.list == nullptr ? std::vector<std::string>() : settings.*server_.list};
  }
  bool ActiveAreAccepted() const { return accepted_ == Guarded(active_); }
  // The active parameters that no server has run with.
  std::vector<std::string> UnprovenParameters() const {
    std::vector<std::string> out;
    for (const auto& [name, value] : active_.parameters) {
      const std::string* accepted = AcceptedValue(name);
      if (accepted == nullptr || *accepted != value) out.push_back(name);
    }
    return out;
  }
  const std::string* AcceptedValue(const std::string& name) const {  // null: none
    if (!accepted_.has_value()) return nullptr;
    const auto it = accepted_->parameters.find(name);
    return it == accepted_->parameters.end() ? nullptr : &it->second;
  }
  std::string RedactLocked(absl::string_view error_text) const {
    const std::string out = WithoutSecrets(error_text, configured_.parameters);
    return accepted_.has_value() ? WithoutSecrets(out, accepted_->parameters) : out;
  }

  // Reverts one parameter. False: it is not active. `by`: who refuses it, if not the server.
  bool Revert(const std::string& name, absl::string_view error_text, absl::string_view by = "") {
    if (active_.parameters.count(name) == 0) return false;
    problems_.push_back(Replace({server_.section, by.empty() ? server_.name : by, name, error_text},
                                accepted_.has_value() ? &accepted_->parameters : nullptr,
                                &active_.parameters));
    return true;
  }

  bool CanFallBack() const { return Guarded(active_) != accepted_.value_or(WorkingSettings()); }
  // Notes the state to which UndoFallback returns.
  void BeginFallback() { before_failure_ = BeforeFailure{Guarded(active_), problems_}; }
  // Makes the accepted settings active, or the server's defaults.
  void RevertAll() { SetActive(accepted_.value_or(WorkingSettings())); }
  bool in_fallback() const { return before_failure_.has_value(); }
  // False: there is none to undo.
  bool UndoFallback() {
    if (!in_fallback()) return false;
    SetActive(std::move(before_failure_->settings));
    problems_ = std::move(before_failure_->problems);
    before_failure_.reset();
    return true;
  }
  void KeepFallback() { before_failure_.reset(); }  // a server runs, so there is nothing to undo

  // A server runs with `working`. False: they were the accepted ones already; otherwise Save them.
  bool Accept(const WorkingSettings& working) { return std::exchange(accepted_, working) != working; }
  // Call this one without `mutex_`: it waits for the disk.
  absl::Status Save(const WorkingSettings& working) const {
    return SaveWorkingSettings(path_, server_.list_key, working);
  }

  mutable std::mutex mutex_;
  Settings configured_;
  Settings active_;
  std::optional<WorkingSettings> accepted_;
  bool validated_ = false;
  std::vector<std::string> problems_;

 private:
  struct BeforeFailure {
    WorkingSettings settings;
    std::vector<std::string> problems;
  };
  void SetActive(WorkingSettings settings) {  // NOLINT(performance-unnecessary-value-param): moved
    active_.parameters = std::move(settings.parameters);
    if (server_.list != nullptr) active_.*server_.list = std::move(settings.list);
  }

  const Server server_;
  const std::string path_;
  std::optional<BeforeFailure> before_failure_;  // until it is known whether the settings were the cause
};

}  // namespace mainstay

#endif  // MAINSTAY_LIB_SETTINGS_GUARD_H_
