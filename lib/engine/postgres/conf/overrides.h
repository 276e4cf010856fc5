// Finds settings of mainstay.conf that are not in effect, because ALTER SYSTEM, a line added by hand or ALTER
// ROLE ALL comes later and wins.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_OVERRIDES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_OVERRIDES_H_

#include <map>
#include <string>
#include <vector>

namespace mainstay::engine::postgres {

struct SettingSource {
  std::string name;  // in lower case
  std::string value;
  std::string file;  // "" : ALTER ROLE ALL SET
};

// One warning for each override of a `configured` parameter, and for each one with a value that the
// configuration would refuse. Presets may be overridden. `sources`: in the order in which the server applies
// them.
std::vector<std::string> OverrideWarnings(const std::vector<SettingSource>& sources,
                                          const std::map<std::string, std::string>& configured);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_OVERRIDES_H_
