#include "agent/driver/due_restart.h"

#include <algorithm>
#include <utility>

namespace mainstay::agent {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr Duration kSettleTime = seconds(10);  // longer than a rolling update pauses between two members
constexpr Duration kTurn = seconds(3);         // time allowed for each standby's restart
constexpr Duration kAgain = minutes(10);

}  // namespace

bool DueRestart::ShouldRestart(const Facts& facts, MonoTime now) {
  if (facts.due.empty() || !facts.possible || (!facts.others_well && !facts.replay_waits)) {
    since_ = MonoTime();
    return false;
  }
  if (since_.is_past()) since_ = now;
  const Duration quiet = facts.replay_waits ? Duration(0) : kSettleTime;
  if (now - since_ < quiet + facts.turn * kTurn) return false;
  if (facts.due == last_ && now < not_before_) return false;
  repeated_ = facts.due == last_ ? repeated_ + 1 : 0;
  last_ = facts.due;
  not_before_ = now + kAgain * (1 << std::min(repeated_, 7));
  since_ = MonoTime();
  return true;
}

}  // namespace mainstay::agent
