#include "lib/health/queue_judge.h"

#include <algorithm>

namespace mainstay::health {
namespace {

constexpr double kLeastTroubleSeconds = 25, kLeastMessages = 10;
constexpr double kLongestFirstJob = 600;  // seconds, while nothing is known of how long a job takes
constexpr double kLeastAttendance = 10, kMostAttendance = 86400, kMostAbsence = 600;
constexpr double kLongestLearnedHold = 1800;
constexpr double kUsualOver = 300;  // seconds
constexpr double kPause = 15, kPauseWithMessages = 300;

void Accumulate(const Flow& more, Flow* sum) {
  for (double Flow::*count :
       {&Flow::seconds, &Flow::arrived, &Flow::delivered, &Flow::redelivered, &Flow::finished, &Flow::growth})
    sum->*count += more.*count;
}

// Consumers take what arrives and keep it, as Celery does with jobs that are due later.
bool IsHeld(const Flow& f) { return f.delivered * 2 >= f.arrived && f.growth * 2 >= f.arrived; }

}  // namespace

void QueueJudge::Streak::Add(const Flow& sample, bool sign, double patience) {
  if (!sign && signs == 0) return;
  Accumulate(sample, &total);
  signs += sign ? 1 : 0;
  quiet = sign ? 0 : quiet + sample.seconds;
  if (quiet >= patience) *this = {};
}

// A batch that arrives at once is in one sample or two.
bool QueueJudge::Streak::Lasts() const { return total.seconds >= kLeastTroubleSeconds && signs >= 3; }

void QueueJudge::Learn(const Flow& flow) {
  if (flow.exact) Accumulate(flow, &usual_);
  if (usual_.seconds > kUsualOver) usual_ = {.seconds = kUsualOver, .finished = usual_rate() * kUsualOver};
}

void QueueJudge::Add(const Flow& sample, const QueueState& state) {
  state_ = state;
  Accumulate(sample, &since_finished_);
  if (sample.finished > 0) since_finished_ = {};
  const bool arrives = sample.arrived > 0;
  const double patience = state.messages > 0 ? kPauseWithMessages : kPause;
  // After a consumer's restart, what is delivered again is also finished.
  redelivers_.Add(sample, sample.redelivered * 2 > sample.finished * 3, kPause);
  full_.Add(sample, state.full && state.has_consumers && sample.arrived > sample.finished * 2, kPause);

  if (state.has_consumers || sample.finished > 0 || attendance_ <= -kMostAbsence) {
    deserted_ = {};
  } else if (deserted_.signs > 0 || attendance_ >= kLeastAttendance) {
    deserted_.Add(sample, arrives, patience);
  }
  attendance_ = std::clamp(attendance_ + (state.has_consumers ? sample.seconds : -sample.seconds),
                           -kMostAbsence, kMostAttendance);

  const bool behind = state.has_consumers && sample.finished * 4 <= usual_rate() * sample.seconds;
  if (behind) {
    behind_.Add(sample, sample.arrived > sample.finished * 4, patience);
    if (behind_.signs == 0 && state.messages > 0) Learn(sample);  // a long job
    return;
  }
  // A wait that has ended before it was a finding is how long the jobs take.
  if (Judge().trouble == QueueTrouble::kNone) Learn(behind_.total);
  if (IsHeld(behind_.total) && state.has_consumers && sample.redelivered == 0)
    longest_hold_ = std::clamp(behind_.total.seconds, longest_hold_, kLongestLearnedHold);
  behind_ = {};
  if (state.has_consumers) Learn(sample);
}

QueueJudge::Finding QueueJudge::Judge() const {
  // A single job that is tried again every few seconds holds up nobody.
  if (const Flow& f = redelivers_.total;
      redelivers_.Lasts() &&
      (static_cast<double>(state_.messages) >= kLeastMessages || f.redelivered >= f.seconds * 10))
    return {QueueTrouble::kRedelivers, f};
  if (deserted_.Lasts() && deserted_.total.arrived >= kLeastMessages)
    return {QueueTrouble::kDeserted, deserted_.total};
  if (full_.Lasts() && full_.total.arrived >= kLeastMessages) return {QueueTrouble::kFull, full_.total};
  const Flow& f = behind_.total;
  if (!behind_.Lasts() || f.arrived < kLeastMessages || f.finished * 4 > f.arrived) return {};
  if (usual_rate() > 0 && usual_rate() * f.seconds < kLeastMessages) return {};
  if (f.delivered * 2 >= f.arrived && !IsHeld(f)) return {QueueTrouble::kRejects, f};
  if (usual_rate() == 0 && f.seconds < kLongestFirstJob) return {};
  if (IsHeld(f) && f.seconds < 2 * longest_hold_) return {};
  if (f.finished == 0) return {QueueTrouble::kStuck, f};
  // The sample in which consumers begin to hang may still have their last acknowledgements.
  if (since_finished_.seconds >= std::max(kLeastTroubleSeconds, f.seconds / 2))
    return {QueueTrouble::kStuck, since_finished_};
  return {QueueTrouble::kSlow, f};
}

}  // namespace mainstay::health
