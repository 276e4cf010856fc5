// postgresql.conf as people left it in a data directory that was taken over: mainstay.conf is included at its end
// and would win.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_OWN_CONF_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_OWN_CONF_H_

#include <map>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

// The last value of each parameter, by name in lower case, also of the files that it includes; none of
// mainstay.conf.
std::map<std::string, std::string> ReadOwnConf(const std::string& data_dir);

// Adds what postgresql.conf sets, and the configuration does not, where Mainstay would only preset something
// else. Values that it would refuse in the configuration do not count.
void AddOwnSettings(const std::string& data_dir, std::map<std::string, std::string>* parameters);

// Without lines that include a file or a folder that is not there: no server starts with them.
std::string WithoutMissingIncludes(absl::string_view postgresql_conf, const std::string& data_dir);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_OWN_CONF_H_
