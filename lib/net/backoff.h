// Exponential backoff with jitter for retries, so that the clients of a recovering server do not all return
// at once.
//
//   Backoff backoff(200ms, 30s);
//   while (!Try()) Wait(backoff.Next());
#ifndef MAINSTAY_LIB_NET_BACKOFF_H_
#define MAINSTAY_LIB_NET_BACKOFF_H_

#include "lib/base/time.h"

namespace mainstay::net {

class Backoff {
 public:
  Backoff(Duration first, Duration most) : first_(first), most_(most), next_(first) {}
  // A random pause between half of the current delay and all of it.
  Duration Next();
  void Reset() { next_ = first_; }

 private:
  Duration first_, most_, next_;
};

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_BACKOFF_H_
