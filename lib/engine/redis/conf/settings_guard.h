// The settings guard (lib/settings/guard.h) for redis-server's parameters.
//
//   SettingsGuard guard(path, settings);
//   ... before a start, until guard.validated(): run the server's parser (ReadConfParseError), guard.Refuse a bad line
//   ... the running server refuses a parameter: guard.Refuse(name, error)
//   ... the server exits at startup: guard.StartFailed(error); if true, the active settings changed: retry
//   ... the server runs: guard.Ran(parameters in force) saves them for later starts
//
// ACL users are validated elsewhere (../server_users.h).
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/conf/options.h"
#include "lib/engine/redis/info/versions.h"
#include "lib/settings/guard.h"

namespace mainstay::engine::redis {

using Parameters = std::map<std::string, std::string>;

// The error with which redis-server's parser exits at the first line that it refuses.
struct ConfParseError {
  int line = 0;
  std::string words;
  ServerVersion server;
};
std::optional<ConfParseError> ReadConfParseError(absl::string_view output);
// Runs the parser on that text of a redis.conf. nullopt: it could not be run.
using ConfParser = std::function<std::optional<ConfParseError>(const std::string& conf)>;

class SettingsGuard : public BasicSettingsGuard<Settings> {
 public:
  SettingsGuard(std::string path, Settings configured);

  void Configure(Settings configured);  // takes effect at the next Take
  void Take();

  std::set<std::string> Unknown() const;       // presets of Mainstay that this server does not know
  std::optional<Parameters> Accepted() const;  // the parameters that a server last ran with, if known
  // One line for each value that the server would accept but that is harmful.
  std::vector<std::string> Harmful() const;

  void MarkUnvalidated();  // the next server may be another version
  // False: `name` is neither a parameter of the configuration nor a preset.
  bool Refuse(const std::string& name, absl::string_view error_text);
  // The parser of Redis 8 leaves every name that it does not know to the modules, and the server exits at
  // startup if none takes it. This refuses `name` if the server lacks it and it does not look like a module's.
  // A module may define any name, and the shim may load one, so an agent needs a refusal by the server first.
  bool RefuseIfUnknown(const std::string& name, const ServerVersion& server, const ConfParser& parse);
  // Returns false if, as far as is known, the parameters did not cause the failure.
  bool StartFailed(absl::string_view error_text);
  bool HasUnprovenTls() const;  // a tls-* parameter with which no server has run yet
  absl::Status Ran(const Parameters& in_force);

 private:
  // Unquotes the values and replaces harmful ones; `told` receives a warning for each replacement.
  static Settings Plain(Settings settings, std::vector<std::string>* told);
  void KeepDatabases();
  bool RefuseLocked(const std::string& name, absl::string_view error_text);

  std::set<std::string> unknown_;
  std::vector<std::string> harmful_;  // in `configured_`
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CONF_SETTINGS_GUARD_H_
