// Decides when the primary begins a major upgrade by itself (upgrade.start: auto).
//
// Thread rules: loop only; no clock of its own.
#ifndef MAINSTAY_AGENT_DRIVER_DUE_UPGRADE_H_
#define MAINSTAY_AGENT_DRIVER_DUE_UPGRADE_H_

#include "lib/base/backoff.h"
#include "lib/base/time.h"

namespace mainstay::agent {

class DueUpgrade {
 public:
  // `possible`: it is wanted, was never begun, is not being rehearsed, and nothing is in its way.
  bool ShouldBegin(bool possible, MonoTime now);
  // A rehearsal costs the primary CPU and room, so each refusal doubles the wait for the next.
  void Refused(MonoTime now) { retry_.Failed(now); }
  MonoTime not_before() const { return retry_.due_at(); }

 private:
  MonoTime since_;  // since when it is possible; the distant past: it is not
  Backoff retry_{std::chrono::minutes(1), std::chrono::hours(1)};
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DUE_UPGRADE_H_
