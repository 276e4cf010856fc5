// Keeps invalid parameters away from redis-server: a refused parameter falls back to its last working value.
// A typo in the configuration then causes a warning, never a member that does not start.
//
//   SettingsGuard guard(path, settings);
//   ... before a start, until guard.validated(): run the server's parser (ReadConfParseError), guard.Refuse a bad line
//   ... the running server refuses a parameter: guard.Refuse(name, error)
//   ... the server exits at startup: guard.StartFailed(error); if true, the active settings changed: retry
//   ... the server runs: guard.Ran(parameters in force) saves them for later starts
//
// A refused parameter stays in Problems() until the configuration is reloaded. It keeps the value that a
// server last ran with, or the server's default. ACL users are validated elsewhere (../settings.cc).
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/conf/options.h"
#include "lib/engine/redis/info/versions.h"

namespace mainstay::engine::redis {

using Parameters = std::map<std::string, std::string>;

// The error with which redis-server's parser exits at the first line that it refuses.
struct ConfParseError {
  int line = 0;
  std::string words;
  ServerVersion server;
};
std::optional<ConfParseError> ReadConfParseError(absl::string_view output);

class SettingsGuard {
 public:
  // `path`: where the accepted parameters are kept. One that cannot be read counts as missing.
  SettingsGuard(std::string path, Settings configured);

  void Configure(Settings configured);  // takes effect at the next Take
  void Take();

  Settings Active() const;                     // for the server's file
  std::set<std::string> Unknown() const;       // presets of Mainstay that this server does not know
  std::optional<Parameters> Accepted() const;  // the parameters that a server last ran with, if known
  // One line for each refused parameter: name, value, the server's error, and the value in force.
  std::vector<std::string> Problems() const;

  std::vector<std::string> Harmful() const;  // likewise for values that the server accepts but are harmful

  bool validated() const;  // the server's parser accepts the active parameters
  void MarkUnvalidated();  // the next server may be another version
  void MarkValidated();
  // False: `name` is neither a parameter of the configuration nor a preset.
  bool Refuse(const std::string& name, absl::string_view words);
  // Returns false if, as far as is known, the parameters did not cause the failure.
  bool StartFailed(absl::string_view words);
  // Removes the values of secret parameters from the server's message.
  std::string Redact(absl::string_view words) const;
  absl::Status Ran(const Parameters& in_force);

 private:
  static std::optional<Parameters> Load(const std::string& path);
  // Unquotes the values and replaces harmful ones; `told` receives a warning for each replacement.
  static Settings Plain(Settings settings, std::vector<std::string>* told);
  const std::string* Former(const std::string& name) const;  // its accepted value; null: none
  void KeepDatabases();
  bool RefuseLocked(const std::string& name, absl::string_view words);
  std::string RedactLocked(absl::string_view words) const;

  const std::string path_;
  mutable std::mutex mutex_;
  Settings configured_;
  Settings active_;
  std::optional<Parameters> accepted_;
  std::set<std::string> unknown_;
  bool validated_ = false;
  std::vector<std::string> problems_;
  std::vector<std::string> harmful_;  // in `configured_`
  // The state before a retry without the unproven parameters; restored if that start fails too.
  struct Suspects {
    Parameters parameters;
    std::vector<std::string> problems;
  };
  std::optional<Suspects> before_failure_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_
