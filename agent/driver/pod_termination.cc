#include "agent/driver/pod_termination.h"

#include <algorithm>
#include <utility>

namespace mainstay::agent {

constexpr Duration kPodEndPollInterval = std::chrono::milliseconds(500);

void PodTermination::Begin(MonoTime latest, bool leads) {
  Withdraw();
  latest_ = latest;
  waiting_ = true;
  said_ = false;
  if (!leads) return Poll();
  const MonoTime began = loop_->Now();
  PollAt(began + kPodEndPollInterval);  // in case the API server does not answer
  publisher_->AskHandoverDelay(
      [self = std::weak_ptr(self_), loop = loop_, round = round_, began](Duration delay) {
        loop->Post([self, round, at = began + delay] {
          if (const auto end = self.lock(); end && (*end)->round_ == round) (*end)->PollAt(at);
        });
      });
}

void PodTermination::PollAt(MonoTime at) {
  loop_->Cancel(timer_);
  timer_ = loop_->At(std::min(latest_, at), [this] { Poll(); });
}

void PodTermination::Withdraw() {
  waiting_ = false;
  ++round_;
  loop_->Cancel(std::exchange(timer_, 0));
}

void PodTermination::Poll() {
  if (!waiting_) return;
  const std::vector<election::Name> unwell = callbacks_.unwell();
  if (unwell.empty() || loop_->Now() >= latest_) {
    Withdraw();
    callbacks_.go();
    return;
  }
  // If the API server does not answer in time, assume that none of them is leaving.
  const uint64_t round = ++round_;
  PollAt(loop_->Now() + std::chrono::seconds(3));
  const std::weak_ptr<PodTermination*> self = self_;
  Loop* const loop = loop_;
  publisher_->AskLeaving(unwell, [self, loop, round](std::vector<election::Name> leaving) {
    loop->Post([self, round, leaving = std::move(leaving)] {
      if (const auto end = self.lock()) (*end)->OnPodsListed(round, leaving);
    });
  });
}

void PodTermination::OnPodsListed(uint64_t round, const std::vector<election::Name>& leaving) {
  if (!waiting_ || round != round_) return;
  std::vector<election::Name> whom = callbacks_.unwell();
  std::erase_if(whom, [&](const election::Name& name) {
    return std::find(leaving.begin(), leaving.end(), name) != leaving.end();
  });
  if (whom.empty()) {
    Withdraw();
    callbacks_.go();
    return;
  }
  if (!std::exchange(said_, true)) callbacks_.waits(whom);
  PollAt(loop_->Now() + kPodEndPollInterval);
}

}  // namespace mainstay::agent
