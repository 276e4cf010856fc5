#include "agent/runtime/base/view_board.h"

#include <utility>

namespace mainstay::agent {

std::shared_ptr<const rpc::StatusView> ViewBoard::Get() const {
  std::lock_guard<std::mutex> lock(mutex_);
  return view_;
}

void ViewBoard::Put(rpc::StatusView view) {
  view.serial = ++serial_;
  auto next = std::make_shared<const rpc::StatusView>(std::move(view));
  {
    std::lock_guard<std::mutex> lock(mutex_);
    view_.swap(next);
  }
  std::lock_guard<std::mutex> lock(subscribers_mutex_);
  for (auto& [id, changed] : subscribers_) changed();
}

uint64_t ViewBoard::Subscribe(std::function<void()> changed) {
  std::lock_guard<std::mutex> lock(subscribers_mutex_);
  subscribers_.emplace(next_, std::move(changed));
  return next_++;
}

void ViewBoard::Unsubscribe(uint64_t subscription) {
  std::lock_guard<std::mutex> lock(subscribers_mutex_);
  subscribers_.erase(subscription);
}

}  // namespace mainstay::agent
