// Tracks pending admin requests (switchover, failover, restart, ...) until the core or the engine answers
// them or they time out.
//
// Every request is answered exactly once: by its answer, or at its deadline. Nothing is remembered afterwards:
// rpc::IdempotencyCache answers repeated ids before they get here, and the agent's own requests have unique ids.
// Bounds: kMaxOpen requests; more are refused.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_ADMIN_REQUESTS_H_
#define MAINSTAY_AGENT_DRIVER_ADMIN_REQUESTS_H_

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "agent/runtime/base/loop.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class AdminRequests {
 public:
  static constexpr size_t kMaxOpen = 16;
  using Done = std::function<void(rpc::AdminAnswer)>;
  // Executes the command; its result arrives through Answer(command.id, ...).
  using Begin = std::function<void(const rpc::AdminCommand&)>;
  using Ended = std::function<void(const rpc::AdminCommand&, const rpc::AdminAnswer&)>;

  AdminRequests(Loop* loop, Begin begin, Ended ended)
      : loop_(loop), begin_(std::move(begin)), ended_(std::move(ended)) {}

  void Submit(const rpc::AdminCommand& command, Done done);
  // Ignores ids that are not pending.
  void Answer(const std::string& id, election::AdminStatus status, std::string message);
  // Fails all pending requests, at shutdown.
  void Close();

 private:
  void End(const std::string& id, const rpc::AdminAnswer& answer);

  struct Open {
    rpc::AdminCommand command;
    Done done;
    TimerId timeout = 0;
  };

  Loop* const loop_;
  const Begin begin_;
  const Ended ended_;
  std::map<std::string, Open> open_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ADMIN_REQUESTS_H_
