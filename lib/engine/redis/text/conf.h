// redis.conf, as Mainstay writes it before each start, and what of it users may set.
//
// The server always starts closed: a replica of nobody that answers no client. That and whatever keeps the
// election's promises is not for users; each refusal says why (docs/REDIS.md lists them).
//
// Errors: InvalidArgument that names every parameter or line that is refused.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_CONF_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_CONF_H_

#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/text/options.h"

namespace mainstay::engine::redis {

struct ConfProblem {
  std::string what;  // goes on after the name: "is kept by Mainstay: ..."; "" : nothing is wrong
  std::string remedy;
};
ConfProblem CheckParameter(absl::string_view name, absl::string_view value);
// The reason why Mainstay keeps this parameter for itself; null when it does not.
const char* ReasonOfProtected(absl::string_view name);
// What is in force in the place of a value that does harm here, though the server takes it.
struct Substitute {
  std::string value;
  std::string why;  // "" : nobody need know
};
std::optional<Substitute> SubstituteFor(absl::string_view name, absl::string_view value);
// Whether there is a value for which something else would be in force: by SubstituteFor, or by CapBusyThreshold.
bool MayBeReplaced(absl::string_view name);
// A script that runs for so long makes the server answer BUSY; until then it is silent, as one that hangs. 0 of
// `hung_after`: not known.
void CapBusyThreshold(Duration hung_after, std::map<std::string, std::string>* parameters);
// Every problem of the configuration's parameters; "" when there is none.
std::string CheckParameters(const std::map<std::string, std::string>& parameters);

struct ConfInput {
  const Options* options = nullptr;
  const Settings* settings = nullptr;
  // In the place of the settings' appendonly and appendfilename, so that the server loads the file that has
  // the newest data: "yes" or "no", and a name. "": as the settings say.
  std::string appendonly = {};
  std::string appendfilename = {};
  const std::set<std::string>* unknown = nullptr;  // presets of Mainstay that this server does not know
};
absl::StatusOr<std::string> BuildConf(const ConfInput& input);
// In redis.conf: a line, or several.
std::string ConfLine(absl::string_view name, absl::string_view value);
// A value as it is meant: without blanks around it, and without the quotes that redis.conf wants around some.
std::string PlainValue(absl::string_view value);
bool IsPreset(absl::string_view name);
bool WantsAof(const Settings& settings);
std::string AofName(const Settings& settings);

// Files beside the data directory.
std::string ConfPath(const Options& o);
std::string AclPath(const Options& o);
std::string SettingsPath(const Options& o);
std::string TrialPath(const Options& o);
std::string AgentPasswordPath(const Options& o);
std::string DataStatePath(const Options& o);
std::string MemoryPath(const Options& o);
std::string LockPath(const Options& o);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_CONF_H_
