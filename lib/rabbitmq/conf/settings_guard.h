// Falls back to the last working parameters and plugins when the configured ones keep RabbitMQ from booting,
// so that a typo costs a warning and not a broker.
//
//   SettingsGuard guard(path, configured);
//   guard.MarkValidated(*guard.Unvalidated(), output);  // of the parser, see settings_validation.h
//   Settings s = guard.Starting();      // for the files of this start
//   guard.StartFailed(log_tail);        // after a failed boot; true: it fell back to other settings
//   guard.Ran();                        // once ready; saves the settings for later starts
//
// A rejected parameter keeps its last working value, or RabbitMQ's default,
// and stays in Problems() until the configuration changes.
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

// Extracts the reason for a failed boot from the broker's output: its errors, or else the last line.
std::string BootError(absl::string_view words);
// The parameters that the broker's parser rejected, with its reasons. Suggested names are ignored.
std::map<std::string, std::string> RefusedParameters(absl::string_view words,
                                                     const std::map<std::string, std::string>& parameters);

class SettingsGuard {
 public:
  // `path` stores the last working settings. An unreadable file counts as missing.
  SettingsGuard(std::string path, Settings configured);

  // Sets the configured settings for the next start.
  // Passing the same ones again retries those that were only suspected.
  void Configure(Settings configured);
  Settings Next() const;  // what the next start will use
  Settings Starting();
  std::vector<std::string> Problems() const;  // one line each: name, value, error, value in use
  // The active parameters, unless a successful start or the broker's parser has validated them.
  std::optional<std::map<std::string, std::string>> Unvalidated() const;
  // Records the parser's output about `asked`; "": all are valid.
  void MarkValidated(const std::map<std::string, std::string>& asked, absl::string_view words);

  // StartFailed returns false if the settings do not seem to be the cause. If the output names no parameter,
  // they are suspected only after kPatience failures in a row, because a port or a peer may be at fault.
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
  std::optional<Settings> begun_;  // used for the last start; empty: not started by this agent
  std::optional<Settings> accepted_;
  bool validated_ = false;
  std::vector<std::string> problems_;
  // The state before a fallback, kept until the next start shows whether the settings were the cause.
  struct Suspects {
    Settings settings;
    std::vector<std::string> problems;
  };
  std::optional<Suspects> before_failure_;
  int failures_ = 0;        // consecutive failures that named no parameter
  bool suspected_ = false;  // fell back without proof that the settings are at fault
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_
