#include "agent/driver/rehearsals.h"

#include <algorithm>
#include <utility>

namespace mainstay::agent {

void Rehearsals::Ask(Done done) {
  if (waiting_.size() >= kMaxWaiting)
    return done(false, "too many requests wait for a rehearsal: try again later");
  const engine::Rehearsal last = engine_->LastRehearsal();
  waiting_.push_back({last.ended + (last.running ? 2 : 1), std::move(done)});
  Poll();
}

void Rehearsals::Stop() {
  loop_->Cancel(timer_);
  waiting_.clear();
}

void Rehearsals::Poll() {
  loop_->Cancel(timer_);
  const engine::Rehearsal last = engine_->LastRehearsal();
  const auto unserved = [&last](const Waiting& w) { return w.ended > last.ended; };
  const bool begins = !last.running && std::any_of(waiting_.begin(), waiting_.end(), unserved);
  const absl::Status begun = begins ? engine_->Rehearse() : absl::OkStatus();
  // A `done` may ask again.
  for (Waiting& w : std::exchange(waiting_, {})) {
    if (!unserved(w)) {
      w.done(last.passed, last.report);
    } else if (!begun.ok()) {
      w.done(false, std::string(begun.message()));
    } else {
      waiting_.push_back(std::move(w));
    }
  }
  loop_->Cancel(timer_);
  if (!waiting_.empty())
    timer_ = loop_->At(loop_->Now() + std::chrono::milliseconds(100), [this] { Poll(); });
}

}  // namespace mainstay::agent
