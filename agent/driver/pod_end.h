// The end of a pod waits until the other members are well: nobody goes down beside a member that is down
// already, as far as there is time. Kubernetes itself does not look: an update of a StatefulSet takes the
// highest ordinal, whatever the lower ones are like.
//
//   PodEnd end(loop, publisher, {.unwell = ..., .waits = ..., .go = ...});
//   end.Begin(latest);  // told to end; `go` comes when all others are well, at `latest` in any case
//   end.Withdraw();     // it was the container alone
//
// Members whose pods are going away as well are not waited for: then somebody takes the cluster down.
//
// Thread rules: the loop's.
#ifndef MAINSTAY_AGENT_DRIVER_POD_END_H_
#define MAINSTAY_AGENT_DRIVER_POD_END_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "agent/driver/interfaces.h"
#include "agent/driver/loop.h"

namespace mainstay::agent {

class PodEnd {
 public:
  struct Callbacks {
    std::function<std::vector<election::Name>()> unwell;                 // other members, of now
    std::function<void(const std::vector<election::Name>& whom)> waits;  // once, when it does
    std::function<void()> go;                                            // once
  };
  PodEnd(Loop* loop, RolePublisher* publisher, Callbacks told)
      : loop_(loop), publisher_(publisher), told_(std::move(told)) {}
  ~PodEnd() { Withdraw(); }

  void Begin(MonoTime latest);
  void Withdraw();

 private:
  void Poll();
  void OnPodsListed(uint64_t round, const std::vector<election::Name>& leaving);

  Loop* const loop_;
  RolePublisher* const publisher_;
  const Callbacks told_;
  // What the publisher's answer finds again; gone with this.
  std::shared_ptr<PodEnd*> self_ = std::make_shared<PodEnd*>(this);
  uint64_t round_ = 0;  // of the question whose answer counts
  TimerId timer_ = 0;
  MonoTime latest_;
  bool waiting_ = false, said_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_POD_END_H_
