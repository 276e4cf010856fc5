#include "lib/base/backoff.h"

#include <algorithm>
#include <utility>

#include "lib/base/random.h"

namespace mainstay {

Duration Backoff::NextDelay() {
  ++failures_;
  return std::exchange(next_, std::min(longest_, next_ * 2));
}

Duration Backoff::NextJitteredDelay() {
  const auto half = static_cast<uint64_t>(NextDelay().count() / 2);
  return Duration(static_cast<int64_t>(half + RandomUint64() % (half + 1)));
}

}  // namespace mainstay
