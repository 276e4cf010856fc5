#include "agent/driver/due_upgrade.h"

namespace mainstay::agent {
namespace {

constexpr Duration kQuietBeforeUpgrade = std::chrono::seconds(10);  // for the end of a rolling update

}  // namespace

bool DueUpgrade::ShouldBegin(bool possible, MonoTime now) {
  if (!possible) {
    since_ = MonoTime();
    return false;
  }
  if (since_.is_past()) since_ = now;
  if (now - since_ < kQuietBeforeUpgrade || !retry_.Due(now)) return false;
  since_ = MonoTime();
  return true;
}

}  // namespace mainstay::agent
