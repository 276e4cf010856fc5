// Sends the fence's deadline to the shim, and kills the database even when the engine's thread hangs.
//
// Arming never blocks (one frame on a unix socket). A lost connection is retried (FenceLink::next_try) while
// the shim keeps its deadline. Kill waits for the last process, so it has its own connection and thread,
// created on first use.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_RUNTIME_FENCE_KEEPER_H_
#define MAINSTAY_AGENT_RUNTIME_FENCE_KEEPER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/fence.h"
#include "agent/runtime/base/worker.h"
#include "lib/shim/client.h"

namespace mainstay::agent {

class FenceKeeper : public FenceControl, public Part {
 public:
  FenceKeeper(AsioLoop* loop, std::string socket);
  ~FenceKeeper() override;

  // `on_shim` gets the nonce of each shim that connects, before the sink is called.
  void Connect(FenceSink* sink, std::function<void(uint64_t)> on_shim);
  // Stops calling the sink. False: a kill is still running and its thread was left behind.
  bool Stop(Duration patience) override;

  void Arm(MonoTime until, election::Epoch epoch) override;
  void Kill(Duration patience, std::function<void(bool)> done) override;
  void Shutdown() override;

 private:
  struct Descriptor;
  void EnsureKillWorker();
  void ReadEvents();  // reads what is there, reconnects
  void Watch();       // for the next event
  void OnFenceEvent(const shim::FenceEvent& event);

  Loop* const loop_;
  const std::string socket_;
  shim::FenceLink link_;
  const std::unique_ptr<Descriptor> descriptor_;  // watches that of link_
  FenceSink* sink_ = nullptr;
  std::function<void(uint64_t)> on_shim_;
  TimerId retry_ = 0;
  ShimFacts facts_;
  uint64_t nonce_ = 0;
  std::unique_ptr<ThreadWorker> killer_;
  std::shared_ptr<shim::Client> kill_client_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_FENCE_KEEPER_H_
