// Internals of Control: one deadline shared by all calls of a function, and a prefix for errors.
// Only for control*.cc.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_BUDGET_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_BUDGET_H_

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/control/control.h"

namespace mainstay::rabbitmq {

class Control::Budget {
 public:
  Budget() : end_(BootClock().Now() + erlang::kCallDeadline) {}
  Duration left() const { return std::max<Duration>(end_ - BootClock().Now(), std::chrono::milliseconds(1)); }

 private:
  const MonoTime end_;
};

inline absl::Status In(const absl::Status& status, absl::string_view what) {
  return status.ok() ? status : absl::Status(status.code(), absl::StrCat(what, ": ", status.message()));
}

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_BUDGET_H_
