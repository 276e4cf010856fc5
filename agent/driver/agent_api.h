// The agent's thread-safe API: implements rpc::AgentInterface by posting admin requests and peers' calls to the Driver
// on the loop.
//
// Thread rules: any thread, as for rpc::AgentInterface.
#ifndef MAINSTAY_AGENT_DRIVER_AGENT_API_H_
#define MAINSTAY_AGENT_DRIVER_AGENT_API_H_

#include <atomic>
#include <functional>
#include <memory>

#include "agent/driver/driver.h"
#include "agent/runtime/base/loop.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class AgentApi : public rpc::AgentInterface {
 public:
  // `turned_at` returns when the event loop last ran; it is called from any thread.
  AgentApi(Loop* loop, Driver* driver, std::function<MonoTime()> turned_at)
      : loop_(loop), driver_(driver), turned_at_(std::move(turned_at)) {}

  std::shared_ptr<const rpc::StatusView> Snapshot() const override { return driver_->board().Get(); }
  MonoTime LoopTurnedAt() const override { return turned_at_(); }
  uint64_t Subscribe(std::function<void()> changed) override {
    return driver_->board().Subscribe(std::move(changed));
  }
  void Unsubscribe(uint64_t subscription) override { driver_->board().Unsubscribe(subscription); }

  // Before the first call; null: no backups.
  void SetBackups(BackupControl* backups) { backups_ = backups; }
  void ReadBackups(rpc::BackupQuery question, MonoTime deadline,
                   std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done) override;

  void Submit(rpc::AdminCommand command, std::function<void(rpc::AdminAnswer)> done) override;
  void OnReport(election::PeerReport report, std::function<void(election::PeerReport)> done) override;
  void OnFreeze(election::FreezeAsked asked, std::function<void(election::FreezeAnswered)> done) override;
  void OnPromise(election::PromiseAsked asked, std::function<void(election::PromiseAnswered)> done) override;

 private:
  // Limits the calls queued for the loop, so that peers cannot fill the memory while the loop is stalled.
  static constexpr int kMaxWaiting = 256;
  bool Enter(std::function<void()> task);  // false: too many wait, `task` is dropped

  Loop* const loop_;
  Driver* const driver_;
  const std::function<MonoTime()> turned_at_;
  BackupControl* backups_ = nullptr;
  const std::shared_ptr<std::atomic<int>> waiting_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_AGENT_API_H_
