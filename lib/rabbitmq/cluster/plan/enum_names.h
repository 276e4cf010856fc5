// Converts enums to and from JSON strings. Each list of names is in the order of its enumerators.
//
//   MAINSTAY_RETURN_IF_ERROR(ParseEnum(in, "step", kRepairSteps, &repair.step));
//
// Errors: InvalidArgument from JsonView, naming what was expected.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_ENUM_NAMES_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_ENUM_NAMES_H_

#include <array>
#include <cstddef>
#include <string>

#include "lib/base/json.h"
#include "lib/base/result.h"

namespace mainstay::rabbitmq::cluster {

inline constexpr size_t kMaxText = 512;  // of a text in facts, cluster plan and disk metadata
inline constexpr std::array<const char*, 3> kDataOriginNames = {"no", "found", "join"};

template <typename E, size_t N>
absl::Status ParseEnum(const JsonView& from, const char* key, const std::array<const char*, N>& names, E* out,
                       const char* want = "a known value") {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string name, from.String(key, kMaxText));
  for (size_t i = 0; i < N; ++i) {
    if (name != names[i]) continue;
    *out = static_cast<E>(i);
    return absl::OkStatus();
  }
  return from.Wrong(key, want);
}

template <typename E, size_t N>
const char* EnumName(const std::array<const char*, N>& names, E value) {
  return names[static_cast<size_t>(value)];
}

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_ENUM_NAMES_H_
