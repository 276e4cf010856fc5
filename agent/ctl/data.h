// What -o asks for: a table for people (text, wide) or data for programs (json, yaml).
#ifndef MAINSTAY_AGENT_CTL_DATA_H_
#define MAINSTAY_AGENT_CTL_DATA_H_

#include <cstddef>
#include <string>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

bool IsData(const Common& common);
// Columns that a table may take: without a bound for `wide`.
size_t WidthOf(const Common& common);
// JSON as it is, or as YAML; ends with a line break.
std::string AsData(const std::string& json, const Common& common);
// What is no JSON comes back as it is.
std::string JsonToYaml(const std::string& json);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_DATA_H_
