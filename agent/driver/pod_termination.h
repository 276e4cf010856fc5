// Delays a pod's termination, within its grace period, until the other members are healthy, so that a rolling
// update does not take down a second member. Kubernetes does not check this: a StatefulSet update takes the
// highest ordinal regardless of the state of the lower ones.
//
//   PodTermination end(loop, publisher, {.unwell = ..., .waits = ..., .go = ...});
//   end.Begin(latest, leads);  // on termination; calls `go` when all others are healthy, or at `latest`
//   end.Withdraw();            // only the container was restarted
//
// It does not wait for members whose pods are terminating too: then the cluster is being shut down.
// A primary or standby leader first serves on for as long as RolePublisher::AskHandoverDelay says.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_POD_TERMINATION_H_
#define MAINSTAY_AGENT_DRIVER_POD_TERMINATION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "agent/driver/interfaces.h"
#include "agent/runtime/base/loop.h"

namespace mainstay::agent {

class PodTermination {
 public:
  struct Callbacks {
    std::function<std::vector<election::Name>()> unwell;  // the other members that are unhealthy now
    std::function<void(const std::vector<election::Name>& whom)> waits;  // called once, if it has to wait
    std::function<void()> go;                                            // once
  };
  PodTermination(Loop* loop, RolePublisher* publisher, Callbacks told)
      : loop_(loop), publisher_(publisher), callbacks_(std::move(told)) {}
  ~PodTermination() { Withdraw(); }

  void Begin(MonoTime latest, bool leads);
  void Withdraw();

 private:
  void PollAt(MonoTime at);
  void Poll();
  void OnPodsListed(uint64_t round, const std::vector<election::Name>& leaving);

  Loop* const loop_;
  RolePublisher* const publisher_;
  const Callbacks callbacks_;
  // The publisher's callback holds this weakly, so a late answer is dropped.
  std::shared_ptr<PodTermination*> self_ = std::make_shared<PodTermination*>(this);
  uint64_t round_ = 0;  // identifies the latest question to the publisher; older answers are ignored
  TimerId timer_ = 0;
  MonoTime latest_;
  bool waiting_ = false, said_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_POD_TERMINATION_H_
