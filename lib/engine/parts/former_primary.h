// A member that was the primary until a moment ago. Clients are led to it for a while: the Service of the
// primary moves when kube-proxy of each node has followed, in a time that nobody tells. A pool that
// reconnects in between would keep read-only sessions for ever.
//
// So whoever comes to such a member is cut off again, until nobody came for kQuiet. Readers are kept away
// meanwhile (Details::former_primary): no Service for replicas leads here, so who comes came for the primary.
//
//   FormerPrimary former_primary_;
//   if (report.writable) former_primary_.Leads();
//   else if (former_primary_.active()) former_primary_.RecordProbe(CutSessions(), streams, now);
//
// Thread rules: the engine's worker; active() from any.
#ifndef MAINSTAY_LIB_ENGINE_PARTS_FORMER_PRIMARY_H_
#define MAINSTAY_LIB_ENGINE_PARTS_FORMER_PRIMARY_H_

#include <atomic>
#include <cstdint>

#include "lib/base/time.h"

namespace mainstay::engine {

class FormerPrimary {
 public:
  static constexpr Duration kQuiet = std::chrono::seconds(3);
  // Who still comes after this means this very member: a monitor, a person. Clients that are led here later
  // are known by the writes that they are refused.
  static constexpr Duration kMost = std::chrono::seconds(10);

  // It is the primary now, or was when it was last seen.
  void Leads() {
    active_ = true;
    streams_since_ = quiet_since_ = MonoTime();
  }
  // As a replica: so many sessions had come and were cut. Time counts while it streams: without a primary to
  // follow it is of no use to readers either.
  void RecordProbe(int64_t cut, bool streams, MonoTime now) {
    if (!streams) {
      streams_since_ = quiet_since_ = MonoTime();
      return;
    }
    if (streams_since_.is_past()) streams_since_ = now;
    if (cut > 0 || quiet_since_.is_past()) quiet_since_ = now;
    if (now - quiet_since_ >= kQuiet || now - streams_since_ >= kMost) active_ = false;
  }
  // The primary, or a former one to which clients may still be led.
  bool active() const { return active_; }

 private:
  std::atomic<bool> active_ = false;
  MonoTime streams_since_, quiet_since_;  // the distant past: not yet
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_PARTS_FORMER_PRIMARY_H_
