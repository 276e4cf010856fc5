// Health checks: turns single database probes into a verdict (ok, saturated or hung) that can trigger a
// failover. Pure: the caller supplies the time.
//
//   Tracker t({.hung_after = 5s, .interval = 500ms});
//   report.verdict = t.Add({.began = began, .ended = now, .state = report.state, .verdict = report.verdict});
//
// Saturated means slow or out of connections but still writing, which is never a reason to stop. Hung means
// running without a successful probe for `hung_after`. Only observed silence counts: a gap between probes
// (the agent was paused, the machine slept) counts as at most two intervals, so a paused agent is not
// mistaken for a hung database. Any state other than running resets the tracker: startup and recovery are not
// "hung".
#ifndef MAINSTAY_LIB_HEALTH_TRACKER_H_
#define MAINSTAY_LIB_HEALTH_TRACKER_H_

#include "lib/base/time.h"
#include "lib/election/event.h"

namespace mainstay::health {

struct Thresholds {
  Duration hung_after = std::chrono::seconds(5);
  Duration interval = std::chrono::milliseconds(500);  // between probes
  int hung_probes = 2;                                 // consecutive failed probes that hung also requires
  int saturated_after = 2;                             // consecutive slow probes until saturated
  int recover_after = 2;                               // consecutive good probes until ok again
};

// One probe. `verdict` is its own outcome: kOk and kSaturated are proofs of writing (or, on a standby, of
// answering); kHung and kUnknown are not.
struct Sample {
  MonoTime began;
  MonoTime ended;
  election::DbState state = election::DbState::kUnknown;
  election::Verdict verdict = election::Verdict::kUnknown;
};

class Tracker {
 public:
  explicit Tracker(Thresholds thresholds) : thresholds_(thresholds) {}

  // Adds a probe and returns the verdict. Samples must arrive in order.
  election::Verdict Add(const Sample& sample);
  // Of the last sample.
  election::Verdict verdict() const { return verdict_; }
  // Forgets everything: the database was started, stopped or changed its role by an operation.
  void Reset();
  // Observed time without a successful probe.
  Duration silence() const { return silence_; }
  void set_thresholds(Thresholds thresholds) { thresholds_ = thresholds; }

 private:
  void Failed(const Sample& sample);
  void Proved(const Sample& sample);

  Thresholds thresholds_;
  election::Verdict verdict_ = election::Verdict::kUnknown;
  election::DbState state_ = election::DbState::kUnknown;
  MonoTime last_;       // until when silence_ was counted
  Duration silence_{};  // see silence()
  int failed_ = 0;      // in a row
  int slow_ = 0;        // in a row
  int good_ = 0;        // in a row
};

}  // namespace mainstay::health

#endif  // MAINSTAY_LIB_HEALTH_TRACKER_H_
