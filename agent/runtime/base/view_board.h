// Holds the latest status snapshot for other threads (gRPC, HTTP) and notifies subscribers of each new one.
//
// Thread rules: Put on the loop; everything else from any thread.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_VIEW_BOARD_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_VIEW_BOARD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

class ViewBoard {
 public:
  ViewBoard() : view_(std::make_shared<rpc::StatusView>()) {}
  std::shared_ptr<const rpc::StatusView> Get() const;
  void Put(rpc::StatusView view);  // assigns the serial number and notifies subscribers
  uint64_t Subscribe(std::function<void()> changed);
  void Unsubscribe(uint64_t subscription);

 private:
  mutable std::mutex mutex_;  // of view_
  std::shared_ptr<const rpc::StatusView> view_;
  uint64_t serial_ = 0;
  std::mutex subscribers_mutex_;  // held during callbacks, so that Unsubscribe waits for them
  std::map<uint64_t, std::function<void()>> subscribers_;
  uint64_t next_ = 1;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_VIEW_BOARD_H_
