// Finds the queues led by this node that have stopped working although their process runs, which RabbitMQ neither
// logs nor counts:
//
// - hung: a classic queue or a quorum queue's leader has messages in its mailbox, and does not answer for 10 s.
// - stalled: a quorum queue has ready messages, and delivers none for 10 s to a consumer that is below its prefetch
//   count. Deliveries or acknowledgements were lost in a leader change (rabbitmq-server issue 15473).
//
// Thread rules: the poll's thread; calls block.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_QUEUE_CHECK_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_QUEUE_CHECK_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::agent {

class QueueCheck {
 public:
  explicit QueueCheck(erlang::Caller* node);

  // The problems that the last finished round has found. Users choose the queues' names, so only the log has them.
  absl::StatusOr<std::vector<std::string>> Run();
  void Reset() { query_.Reset(); }  // for each new connection

 private:
  rabbitmq::Query query_;
  std::string logged_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_QUEUE_CHECK_H_
