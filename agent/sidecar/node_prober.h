// Asks the kernel of a member's node whether it is there, by opening TCP connections that are reset before
// their handshake ends. Neither its agent nor its database ever sees one, so they may stand still, and may be
// of any version. What the answers mean is decided in lib/election/dead_node.cc.
//
// It tries the agent's port every half `dead_node`. After a miss it tries the database's port too, and again
// after each `dead_node` / kNodeProbes, with new connections: TCP itself would retry only after a second.
// Misses count only for an address that has answered, and never if this machine could not send.
//
// Thread rules: on the loop. `tell` is called on a thread of its own, which starts with the first target.
#ifndef MAINSTAY_AGENT_SIDECAR_NODE_PROBER_H_
#define MAINSTAY_AGENT_SIDECAR_NODE_PROBER_H_

#include <functional>
#include <memory>

#include "agent/driver/interfaces.h"
#include "agent/runtime/base/part.h"

namespace mainstay::agent {

class NodeProber : public NodeWatch, public Part {
 public:
  using Tell = std::function<void(const election::NodeProbed&)>;
  NodeProber(Duration dead_node, Tell tell);
  ~NodeProber() override;
  NodeProber(const NodeProber&) = delete;
  NodeProber& operator=(const NodeProber&) = delete;

  void Watch(const election::Member* member) override;
  bool Stop(Duration timeout) final;

 private:
  struct Thread;
  std::shared_ptr<Thread> thread_;
  bool started_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_NODE_PROBER_H_
