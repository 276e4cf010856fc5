#include "agent/driver/pod_termination.h"

#include <algorithm>
#include <utility>

namespace mainstay::agent {

constexpr Duration kPodEndPollInterval = std::chrono::milliseconds(500);

void PodTermination::Begin(MonoTime latest) {
  Withdraw();
  latest_ = latest;
  waiting_ = true;
  said_ = false;
  Poll();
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
  timer_ = loop_->At(std::min(latest_, loop_->Now() + std::chrono::seconds(3)), [this] { Poll(); });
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
  loop_->Cancel(std::exchange(timer_, 0));
  if (whom.empty()) {
    Withdraw();
    callbacks_.go();
    return;
  }
  if (!std::exchange(said_, true)) callbacks_.waits(whom);
  timer_ = loop_->At(std::min(latest_, loop_->Now() + kPodEndPollInterval), [this] { Poll(); });
}

}  // namespace mainstay::agent
