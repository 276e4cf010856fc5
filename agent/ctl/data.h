// Output formats of -o: tables (text, wide) or machine-readable data (json, yaml).
#ifndef MAINSTAY_AGENT_CTL_DATA_H_
#define MAINSTAY_AGENT_CTL_DATA_H_

#include <cstddef>
#include <string>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

bool IsData(const Common& common);
// The maximum width of a table; practically unlimited for `wide`.
size_t WidthOf(const Common& common);
// JSON as it is, or as YAML; ends with a line break.
std::string AsData(const std::string& json, const Common& common);
// Invalid JSON is returned unchanged.
std::string JsonToYaml(const std::string& json);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_DATA_H_
