// Which parameters redis-server is given: what the configuration asks for, but nothing that the server
// refuses. A typing error then costs a warning, never a member that does not start.
//
//   SettingsGuard guard(path, settings);
//   ... before a start: until guard.checked() ask the server's own parser (ReadTrial), guard.Refuse what it refuses
//   ... the running server refuses one: guard.Refuse(name, its words)
//   ... it ended while it started: guard.StartFailed(its words); true: others are active now, try again
//   ... it runs: guard.Ran(those that it has): kept on disk for every later start
//
// What is refused stays in Problems() until the configuration is another one. Such a parameter keeps the
// value that a server ran with last, or the server's default. Users are guarded elsewhere (files.cc): the
// server judges each.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_SETTINGS_GUARD_H_

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/text/options.h"
#include "lib/engine/redis/text/traits.h"

namespace mainstay::engine::redis {

using Parameters = std::map<std::string, std::string>;

// What the parser of redis-server says of a file before it ends at the first line that it refuses.
struct Trial {
  int line = 0;
  std::string words;
  ServerVersion server;
};
std::optional<Trial> ReadTrial(absl::string_view output);

class SettingsGuard {
 public:
  // `path`: where the accepted parameters are kept. One that cannot be read counts as missing.
  SettingsGuard(std::string path, Settings configured);

  void Configure(Settings configured);  // of the configuration; in force at the next Take
  void Take();

  Settings Active() const;                     // for the server's file
  std::set<std::string> Unknown() const;       // presets of Mainstay that this server does not know
  std::optional<Parameters> Accepted() const;  // that a server ran with last, as far as known
  std::vector<std::string> Problems()
      const;  // one line each: name, value, the server's words, what is in force

  std::vector<std::string> Harmful() const;  // the same of what the server takes, but does harm here

  bool checked() const;  // the server's parser takes the active ones
  void MarkUnchecked();  // perhaps another server's parser
  void MarkChecked();
  // False: `name` is neither a parameter of the configuration nor a preset.
  bool Refuse(const std::string& name, absl::string_view words);
  // False: the parameters are not what kept it from starting, as far as can be known.
  bool StartFailed(absl::string_view words);
  // Its words for people: without the secrets among the parameters.
  std::string Redact(absl::string_view words) const;
  absl::Status Ran(const Parameters& in_force);

 private:
  static std::optional<Parameters> Load(const std::string& path);
  // As they are meant, without what does harm; `told`: a sentence for each of those.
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
  bool checked_ = false;
  std::vector<std::string> problems_;
  std::vector<std::string> harmful_;  // in `configured_`
  // Before a start without all that no server ran with; kept until it is known whether that was to blame.
  struct Suspects {
    Parameters parameters;
    std::vector<std::string> problems;
  };
  std::optional<Suspects> before_failure_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_SETTINGS_GUARD_H_
