// Tracks the period after a failover or switchover in which clients of the primary still reach the former
// primary. The primary's Service moves only when kube-proxy has caught up on each node, which takes an
// unknown time. A connection pool that reconnects meanwhile would keep read-only sessions forever.
//
// So the former primary disconnects every client until none has arrived for kQuiet. Meanwhile the replicas'
// Service excludes this member (Details::former_primary), so every client that arrives wanted the primary.
//
//   FormerPrimary former_primary_;
//   if (report.writable) former_primary_.OnPrimary();
//   else if (former_primary_.active()) former_primary_.RecordProbe(CutSessions(), streams, now);
//
// Thread rules: the engine's worker; active() from any.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_FORMER_PRIMARY_H_
#define MAINSTAY_LIB_ENGINE_COMMON_FORMER_PRIMARY_H_

#include <atomic>
#include <cstdint>
#include <optional>

#include "lib/base/time.h"

namespace mainstay::engine {

class FormerPrimary {
 public:
  static constexpr Duration kQuiet = std::chrono::seconds(3);
  // A client that still connects after this long wants this very member: a monitor or an administrator.
  // Clients that are misrouted later are recognized by their refused writes.
  static constexpr Duration kMost = std::chrono::seconds(10);
  // After an outage of the API server, kube-proxy and the endpoints' controller each wait up to a minute.
  static constexpr Duration kLatest = std::chrono::minutes(2);

  // Call while this member is the primary, or if it was when last seen.
  void OnPrimary() {
    active_ = true;
    streams_since_ = quiet_since_ = MonoTime();
  }
  // Records a probe of the replica that disconnected `cut` sessions. Time counts only while the replica
  // streams: without a primary it is of no use to readers either.
  void RecordProbe(int64_t cut, bool streams, MonoTime now) {
    if (!streams) {
      streams_since_ = quiet_since_ = MonoTime();
      return;
    }
    if (streams_since_.is_past()) streams_since_ = now;
    if (cut > 0 || quiet_since_.is_past()) quiet_since_ = now;
    if (now - quiet_since_ >= kQuiet || now - streams_since_ >= kMost) active_ = false;
  }
  // True for the primary, and for a former primary to which clients may still be routed.
  bool active() const { return active_; }
  // Once active() has ended: the last moment at which a late Service may have sent a client here.
  std::optional<MonoTime> misrouted_until() const {
    if (active_ || streams_since_.is_past()) return std::nullopt;
    return streams_since_ + kLatest;
  }

 private:
  std::atomic<bool> active_ = false;
  MonoTime streams_since_, quiet_since_;  // the distant past: not yet
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_FORMER_PRIMARY_H_
