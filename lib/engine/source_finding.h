// What `mainstay source check` finds, for every engine.
#ifndef MAINSTAY_LIB_ENGINE_SOURCE_FINDING_H_
#define MAINSTAY_LIB_ENGINE_SOURCE_FINDING_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace mainstay::engine {

struct SourceFinding {
  enum class Kind : uint8_t { kProblem, kWarning, kNotChecked };
  Kind kind = Kind::kProblem;
  std::string what;
  std::string remedy;
};

struct SourceCheckResult {
  std::string server;  // "PostgreSQL 15.20 at old-db:5432"; "": none let us in
  std::vector<SourceFinding> all;
  absl::Status interrupted;  // why something was not checked that another attempt may check
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_SOURCE_FINDING_H_
