// The settings guard (lib/settings/guard.h) for RabbitMQ's parameters and plugins.
//
//   SettingsGuard guard(path, configured);
//   guard.MarkValidated(*guard.Unvalidated(), output);  // of the parser, see settings_validation.h
//   Settings s = guard.Starting();      // for the files of this start
//   guard.StartFailed(log_tail);        // after a failed boot; true: it fell back to other settings
//   guard.Ran();                        // once ready; saves the settings for later starts
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_
#define MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/settings/guard.h"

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

class SettingsGuard : public BasicSettingsGuard<Settings> {
 public:
  SettingsGuard(std::string path, Settings configured);

  // Sets the configured settings for the next start.
  // Passing the same ones again retries those that were only suspected.
  void Configure(Settings configured);
  Settings Starting();
  // The active parameters, unless a successful start or the broker's parser has validated them.
  std::optional<std::map<std::string, std::string>> Unvalidated() const;
  // Records the parser's output about `asked`; "": all are valid.
  void MarkValidated(const std::map<std::string, std::string>& asked, absl::string_view error_text);

  // StartFailed returns false if the settings do not seem to be the cause. If the output names no parameter,
  // they are suspected only after kPatience failures in a row, because a port or a peer may be at fault.
  static constexpr int kPatience = 3;
  bool StartFailed(absl::string_view error_text);
  // BootError without the secrets among the parameters.
  std::string RedactedError(absl::string_view error_text) const { return Redact(BootError(error_text)); }
  absl::Status Ran();

 private:
  bool RevertRefused(absl::string_view error_text);  // false: the output names no parameter

  std::optional<WorkingSettings> begun_;  // used for the last start; empty: not started by this agent
  int failures_ = 0;                      // consecutive failures that named no parameter
  bool suspected_ = false;                // fell back without proof that the settings are at fault
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_SETTINGS_GUARD_H_
