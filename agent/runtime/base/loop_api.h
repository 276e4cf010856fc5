// What both agents' rpc::AgentInterface have in common: other threads read the status from a ViewBoard, and their
// requests are posted to the loop.
//
// Thread rules: any thread, as for rpc::AgentInterface.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_LOOP_API_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_LOOP_API_H_

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/view_board.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class LoopApi : public rpc::AgentInterface {
 public:
  // At most `max_waiting` calls are queued, so that callers cannot fill the memory while the loop is stalled.
  LoopApi(AsioLoop* loop, ViewBoard* board, int max_waiting)
      : loop_(loop), board_(board), max_waiting_(max_waiting) {}

  std::shared_ptr<const rpc::StatusView> Snapshot() const override { return board_->Get(); }
  MonoTime LoopTurnedAt() const override { return loop_->turned_at(); }
  uint64_t Subscribe(std::function<void()> changed) override { return board_->Subscribe(std::move(changed)); }
  void Unsubscribe(uint64_t subscription) override { board_->Unsubscribe(subscription); }
  void Submit(rpc::AdminCommand command, std::function<void(rpc::AdminAnswer)> done) override {
    if (Enter([this, command = std::move(command), done] { Execute(command, done); })) return;
    done({election::AdminStatus::kRefused,
          "the agent is too busy to take requests; check whether it is stopped or short of CPU"});
  }

 protected:
  virtual void Execute(const rpc::AdminCommand& command,
                       std::function<void(rpc::AdminAnswer)> done) = 0;  // on the loop
  // False: too many wait, and `task` is dropped.
  bool Enter(std::function<void()> task) {
    if (waiting_->fetch_add(1) >= max_waiting_) {
      waiting_->fetch_sub(1);
      return false;
    }
    loop_->Post([waiting = waiting_, task = std::move(task)] {
      waiting->fetch_sub(1);
      task();
    });
    return true;
  }

 private:
  AsioLoop* const loop_;
  ViewBoard* const board_;
  const int max_waiting_;
  const std::shared_ptr<std::atomic<int>> waiting_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_LOOP_API_H_
