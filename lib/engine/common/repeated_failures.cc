#include "lib/engine/common/repeated_failures.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"

namespace mainstay::engine {
namespace {

constexpr int kLeastAttempts = 3;
constexpr Duration kLeastStreak = std::chrono::seconds(10);
// All upkeep runs more often than this, so work that was not tried for so long is no longer wanted.
constexpr Duration kAbandonedAfter = std::chrono::minutes(1);

}  // namespace

void RepeatedFailures::Track(absl::string_view what, const absl::Status& outcome, MonoTime now) {
  if (absl::IsCancelled(outcome)) return;
  if (outcome.ok()) {
    if (!failing_.empty()) failing_.erase(std::string(what));
    return;
  }
  Streak& streak = failing_[std::string(what)];
  if (streak.attempts == 0 || now - streak.last > kAbandonedAfter) streak = {.first = now};
  streak.last = now;
  streak.attempts = std::min(streak.attempts + 1, kLeastAttempts);
  streak.error = Cut(outcome.message(), 400);
}

std::vector<std::string> RepeatedFailures::Warnings(MonoTime now) const {
  std::vector<std::string> out;
  for (const auto& [what, streak] : failing_) {
    if (streak.attempts >= kLeastAttempts && streak.last - streak.first >= kLeastStreak &&
        now - streak.last <= kAbandonedAfter)
      out.push_back(absl::StrCat(what, ": ", streak.error, ". The agent keeps trying; see the server's log"));
  }
  return out;
}

}  // namespace mainstay::engine
