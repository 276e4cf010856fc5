// The agent's thread-safe API: implements rpc::AgentInterface by posting admin requests and peers' calls to the Driver
// on the loop.
//
// Thread rules: any thread, as for rpc::AgentInterface.
#ifndef MAINSTAY_AGENT_DRIVER_AGENT_API_H_
#define MAINSTAY_AGENT_DRIVER_AGENT_API_H_

#include <functional>
#include <utility>

#include "agent/driver/driver.h"
#include "agent/runtime/base/loop_api.h"

namespace mainstay::agent {

class AgentApi : public LoopApi {
 public:
  AgentApi(AsioLoop* loop, Driver* driver)
      : LoopApi(loop, &driver->board(), /*max_waiting=*/256), driver_(driver) {}

  // Before the first call; null: no backups.
  void SetBackups(BackupControl* backups) { backups_ = backups; }
  void ReadBackups(rpc::BackupQuery question, MonoTime deadline,
                   std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done) override;

  void OnReport(election::PeerReport report, std::function<void(election::PeerReport)> done) override;
  void OnFreeze(election::FreezeAsked asked, std::function<void(election::FreezeAnswered)> done) override;
  void OnPromise(election::PromiseAsked asked, std::function<void(election::PromiseAnswered)> done) override;

 private:
  void Execute(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) override {
    driver_->Submit(command, std::move(done));
  }

  Driver* const driver_;
  BackupControl* backups_ = nullptr;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_AGENT_API_H_
