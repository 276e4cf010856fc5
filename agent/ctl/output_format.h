// Output formats of -o: tables (text, wide) or machine-readable data (json, yaml).
#ifndef MAINSTAY_AGENT_CTL_OUTPUT_FORMAT_H_
#define MAINSTAY_AGENT_CTL_OUTPUT_FORMAT_H_

#include <cstddef>
#include <string>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

bool IsMachineReadable(const CommonFlags& common);
// The maximum width of a table; practically unlimited for `wide`.
size_t WidthOf(const CommonFlags& common);
// JSON as it is, or as YAML; ends with a line break.
std::string FormatMachineReadable(const std::string& json, const CommonFlags& common);
// Invalid JSON is returned unchanged.
std::string JsonToYaml(const std::string& json);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_OUTPUT_FORMAT_H_
