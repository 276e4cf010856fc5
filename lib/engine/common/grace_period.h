// How long a primary that is leaving may wait for a replica (Engine::SetGracePeriod).
//
//   while (!caught_up() && grace.Lasts()) Sleep();
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_GRACE_PERIOD_H_
#define MAINSTAY_LIB_ENGINE_COMMON_GRACE_PERIOD_H_

#include <atomic>
#include <cstdint>

#include "lib/base/time.h"

namespace mainstay::engine {

class GracePeriod {
 public:
  void Set(MonoTime end) { end_ = end.nanos(); }
  MonoTime end() const { return MonoTime::FromNanos(end_); }
  bool began() const { return !end().is_past(); }  // the member is leaving

  bool Lasts() {
    ++polls_;
    return BootClock().Now() < end();
  }
  uint64_t polls() const { return polls_; }  // for Engine::Progress: such a wait is no hang

 private:
  std::atomic<int64_t> end_{MonoTime().nanos()};
  std::atomic<uint64_t> polls_{0};
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_GRACE_PERIOD_H_
