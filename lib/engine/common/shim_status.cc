#include "lib/engine/common/shim_status.h"

#include <algorithm>
#include <utility>

namespace mainstay::engine {

constexpr Duration kPatience = std::chrono::milliseconds(300);

absl::StatusOr<shim::State> ShimStatus::Ask(shim::Client* shim, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  absl::StatusOr<shim::State> state = shim->GetState(std::min(deadline, now + kPatience));
  if (state.ok()) {
    if (std::exchange(silent_, false)) Log(LogLevel::kInfo, "shim", "the shim answers again");
    last_ = *state;
    return state;
  }
  if (!absl::IsDeadlineExceeded(state.status()) || !last_.has_value() || !last_->running()) return state;
  silent_ = true;
  if (uint64_t held = 0; limiter_.Allow(now, &held)) {
    Log(LogLevel::kError, "shim",
        "the shim does not answer: only the lock and the replicas can fence this database now",
        {{"error", state.status()}});
  }
  return *last_;
}

}  // namespace mainstay::engine
