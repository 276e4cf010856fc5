// Turns upkeep that fails again and again into warnings. A single failure is normal: servers restart, and
// primaries change.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_REPEATED_FAILURES_H_
#define MAINSTAY_LIB_ENGINE_COMMON_REPEATED_FAILURES_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::engine {

class RepeatedFailures {
 public:
  // Records the outcome of one attempt; a cancelled one has none. `what` identifies the work and begins the
  // warning, so it is a constant: "The slots cannot be copied".
  void Track(absl::string_view what, const absl::Status& outcome, MonoTime now);
  void Clear() { failing_.clear(); }

  // The work that failed at least three times in a row over at least 10 s, and is still being tried.
  std::vector<std::string> Warnings(MonoTime now) const;

 private:
  struct Streak {
    MonoTime first, last;
    int attempts = 0;
    std::string error;
  };
  std::map<std::string, Streak> failing_;
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_REPEATED_FAILURES_H_
