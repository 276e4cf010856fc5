// Falls back to the last working value of any parameter, or to the last working pg_hba.conf, that PostgreSQL
// refuses. A typo in the configuration then causes a warning, never a member that does not start.
//
//   SettingsGuard guard(path, settings);
//   // Before a start, until guard.validated(): run the server's parser and pass on its errors.
//   guard.Refuse(errors, mainstay_conf);
//   guard.StartFailed(errors);  // the server exited while starting: use the last working settings
//   guard.Ran();                // it runs without complaint: save the settings for later starts
//
// A refused setting stays in Problems() until the configuration changes. A refused parameter keeps its last
// working value, or its default. pg_hba.conf falls back as a whole, because omitting one line could grant
// access. Without a working version, only the members can connect over the network.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SETTINGS_GUARD_H_

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::engine::postgres {

class SettingsGuard {
 public:
  // `path`: where the accepted settings are kept. One that cannot be read counts as missing.
  SettingsGuard(std::string path, Settings configured);

  // Stores new settings, which become active at the next Take.
  void Configure(Settings configured);
  void Take();

  Settings Active() const;  // for the server's files
  std::vector<std::string> Problems()
      const;  // one line each: name, value, the server's error, the value in force

  bool validated() const;  // the server's parser accepts the active settings, or a server ran with them
  bool ran() const;        // a server runs with the active settings without complaint

  // Refuses the parameters blamed by `words`, the parser's errors for the file `conf`. False: the errors name
  // no configured parameter.
  bool Refuse(absl::string_view words, absl::string_view conf);
  void RefuseParameter(const std::string& name, absl::string_view words);
  void RefuseHba(absl::string_view line, absl::string_view words);
  void MarkValidated();
  // Falls back to the last working settings. False: the settings cannot be the cause of the failed start.
  bool StartFailed(absl::string_view words);
  // The server's errors as one line, without secret parameter values.
  std::string Summarize(absl::string_view words) const;
  // After a failed start, reactivates the configured pg_hba.conf lines, so that the running server can show
  // whether they were the cause.
  void TryHbaAgain();
  // Saves the active settings as working, except the `pending` ones, which wait for a restart.
  absl::Status Ran(const std::vector<std::string>& pending = {});
  void Starting();  // a server is about to start with the active settings
  void Started();   // that server accepts connections

 private:
  struct Accepted {
    std::map<std::string, std::string> parameters;
    std::vector<std::string> hba;
    friend bool operator==(const Accepted&, const Accepted&) = default;
  };
  static std::optional<Accepted> Load(const std::string& path);
  bool Unchanged() const;  // the active ones are the accepted ones
  bool RefuseLocked(const std::string& name, absl::string_view words);
  std::string SummarizeLocked(absl::string_view words) const;
  void KeepFormerHba();

  const std::string path_;
  mutable std::mutex mutex_;
  std::optional<Settings> next_;
  Settings configured_;
  Settings active_;
  std::optional<Accepted> accepted_;
  bool validated_ = false;
  bool ran_ = false;
  enum class Start : uint8_t {
    kNone,
    kBegun,
    kDone
  } start_ = Start::kNone;  // of a server with the active ones
  std::vector<std::string> problems_;
  // The state before a failed start, kept until the cause is known.
  struct Blame {
    std::map<std::string, std::string> parameters;
    std::vector<std::string> problems;
  };
  std::optional<Blame> before_failure_;
};

// The server's messages on one line, without their time, process and level prefixes.
std::string Sentence(absl::string_view words);

// The configured parameters that the server's errors refer to: by a line number of mainstay.conf, by name, or
// by a quoted part of a value ("could not access file "x"").
std::vector<std::string> BlamedParameters(absl::string_view words, absl::string_view conf,
                                          const std::map<std::string, std::string>& parameters);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_SETTINGS_GUARD_H_
