// The settings that a server last ran with, and the file beside its data directory that keeps them:
//
//   {"schema": 1, "parameters": {"work_mem": "8MB"}, "hba": ["host all all all md5"]}
//
// `list_key` names the list: "hba" for PostgreSQL, "plugins" for RabbitMQ. Redis has none: "".
#ifndef MAINSTAY_LIB_SETTINGS_WORKING_SETTINGS_H_
#define MAINSTAY_LIB_SETTINGS_WORKING_SETTINGS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay {

struct WorkingSettings {
  std::map<std::string, std::string> parameters;
  std::vector<std::string> list;
  friend bool operator==(const WorkingSettings&, const WorkingSettings&) = default;
};

// nullopt: the file is missing, unreadable or damaged.
std::optional<WorkingSettings> LoadWorkingSettings(const std::string& path, absl::string_view list_key);
absl::Status SaveWorkingSettings(const std::string& path, absl::string_view list_key,
                                 const WorkingSettings& settings);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_SETTINGS_WORKING_SETTINGS_H_
