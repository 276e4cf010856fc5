// Which parameters and lines of pg_hba.conf the database is given: what the configuration asks for, but
// nothing that the server refuses. A typing error then costs a warning, never a member that does not start.
//
//   SettingsGuard guard(path, settings);
//   ... before a start: while (!guard.judged()) ask the server's own parser, guard.Refuse(its words, mainstay.conf)
//   ... it ended while it started: guard.StartFailed(its words): from now on those that a server ran with last
//   ... it runs and complains of nothing: guard.Ran(): kept on disk for every later start
//
// What is refused stays in Problems() until the configuration is another one. A refused parameter keeps the
// value that a server ran with last, or its default. Of pg_hba.conf the former lines stay as a whole: leaving
// one out could let somebody in. Without former ones nobody comes in over the network.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SETTINGS_GUARD_H_

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/engine/postgres/text/options.h"

namespace mainstay::engine::postgres {

class SettingsGuard {
 public:
  // `path`: where the accepted settings are kept. One that cannot be read counts as missing.
  SettingsGuard(std::string path, Settings configured);

  // Of the configuration; in force at the next Take. Any thread.
  void Configure(Settings configured);
  void Take();

  Settings Active() const;  // for the server's files
  std::vector<std::string> Problems()
      const;  // one line each: name, value, the server's words, what is in force

  bool judged() const;  // the server's parser takes the active ones, or a server ran with them
  bool ran() const;     // a server runs with the active ones and complains of nothing

  // The parser's words about a file with this text. False:
  // they tell nothing about a parameter of the configuration.
  bool Refuse(absl::string_view words, absl::string_view conf);
  void RefuseParameter(const std::string& name, absl::string_view words);
  void RefuseHba(absl::string_view line, absl::string_view words);
  void MarkValidated();
  // False: the settings are not what kept it from starting, a server ran with them.
  bool StartFailed(absl::string_view words);
  // Its words as one sentence, for people: without the secrets among the parameters.
  std::string Summarize(absl::string_view words) const;
  // After such a start: the configured lines of pg_hba.conf again, so that the running server can tell
  // whether they were it.
  void TryHbaAgain();
  // Except for `pending`, which the running server takes at its next start.
  absl::Status Ran(const std::vector<std::string>& pending = {});
  void Starting();  // another server is about to run with them
  void Started();   // it does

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
  // Before a start that failed; kept until it is known what was to blame.
  struct Blame {
    std::map<std::string, std::string> parameters;
    std::vector<std::string> problems;
  };
  std::optional<Blame> before_failure_;
};

// The server's own sentences, without time, process and level in front of them.
std::string Sentence(absl::string_view words);

// The parameters of the configuration that the server's words are about: by the number of a line of
// mainstay.conf, by name, or by a quoted word of a value ("could not access file "x"").
std::vector<std::string> BlamedParameters(absl::string_view words, absl::string_view conf,
                                          const std::map<std::string, std::string>& parameters);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SETTINGS_GUARD_H_
