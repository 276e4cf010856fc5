// Converts YAML to JSON by YAML 1.2's core schema: true, 12 and 1.5 are strings only if quoted.
//
// Errors: kInvalidArgument with the line number. Depth and number of values are bounded, even with aliases.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_YAML_JSON_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_YAML_JSON_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

inline constexpr size_t kMaxYamlBytes = size_t{1} << 20;
inline constexpr size_t kMaxYamlValues = 200'000;

absl::StatusOr<Json> YamlToJson(const std::string& text);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_YAML_JSON_H_
