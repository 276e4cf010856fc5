#include "agent/rabbitmq/node/agent_api.h"

namespace mainstay::agent {

void RabbitmqApi::Submit(rpc::AdminCommand command, std::function<void(rpc::AdminAnswer)> done) {
  if (waiting_->fetch_add(1) >= kMaxWaiting) {
    waiting_->fetch_sub(1);
    return done({election::AdminStatus::kRefused,
                 "the agent is too busy to take requests: check whether it is stopped or short of CPU"});
  }
  loop_->Post([this, waiting = waiting_, command = std::move(command), done = std::move(done)] {
    waiting->fetch_sub(1);
    submit_(command, done);
  });
}

}  // namespace mainstay::agent
