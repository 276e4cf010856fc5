// Which parameters and plugins a broker is started with: what the configuration asks for, but nothing that
// keeps RabbitMQ from booting. A typing error then costs a warning, never a broker.
//
//   SettingsGuard guard(path, configured);
//   ... a running broker's parser checks guard.Unvalidated() (settings_validation.h): guard.SetValidated(its words)
//   Settings s = guard.Starting();      // for the files of this start
//   ... it ended before it was ready: guard.StartFailed(the ends of its log); true: others are active now
//   ... it is ready: guard.Ran();       // kept on disk for every later start
//
// What is refused stays in Problems() until the configuration is another one. Such a parameter keeps the
// value that a broker ran with last, or RabbitMQ's default.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay::rabbitmq {

struct Settings {
  std::map<std::string, std::string> parameters;
  std::vector<std::string> plugins;
  friend bool operator==(const Settings&, const Settings&) = default;
};

// Why a boot failed, out of the lines that the broker wrote: what it names as wrong, else its last words.
std::string BootError(absl::string_view words);
// Which of these parameters a broker's parser refuses, with
// its reason. Names that it only proposes do not count.
std::map<std::string, std::string> RefusedParameters(absl::string_view words,
                                                     const std::map<std::string, std::string>& parameters);

class SettingsGuard {
 public:
  // `path`: where the accepted settings are kept. One that cannot be read counts as missing.
  SettingsGuard(std::string path, Settings configured);

  // Of the configuration; for the next start. The same again, on request, tries what was only suspected.
  void Configure(Settings configured);
  Settings Starting();
  std::vector<std::string> Problems()
      const;  // one line each: name, value, the broker's words, what is in force
  // Those that a broker has not run with yet, and whose parser was not asked.
  std::optional<std::map<std::string, std::string>> Unvalidated() const;
  // Its words about `asked`; "" : nothing against them.
  void SetValidated(const std::map<std::string, std::string>& asked, absl::string_view words);
  std::vector<std::string> Pending() const;  // parameters that the running broker does not have yet

  // False: the settings are not what kept it from starting, as far as can be known. Without a name in the
  // words they are suspected only after kPatience starts in a row: a port or a peer may be in the way.
  static constexpr int kPatience = 3;
  bool StartFailed(absl::string_view words);
  // BootError without the secrets among the parameters.
  std::string RedactedError(absl::string_view words) const;
  absl::Status Ran();

 private:
  static std::optional<Settings> Load(const std::string& path);
  void RefuseLocked(const std::string& name, const std::string& words);
  std::string RedactedErrorLocked(absl::string_view words) const;

  const std::string path_;
  mutable std::mutex mutex_;
  Settings configured_;
  Settings active_;
  std::optional<Settings> begun_;  // with which the last start was made; none: not by this agent
  std::optional<Settings> accepted_;
  bool validated_ = false;
  std::vector<std::string> problems_;
  // Before a start without all that no broker ran with; kept until it is known whether that was to blame.
  struct Suspects {
    Settings settings;
    std::vector<std::string> problems;
  };
  std::optional<Suspects> before_failure_;
  int failures_ = 0;        // in a row, without a name in the words
  bool suspected_ = false;  // the active ones are others without proof
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_
