#include "agent/driver/admin_requests.h"

namespace mainstay::agent {

using election::AdminStatus;

void AdminRequests::Submit(const rpc::AdminCommand& command, Done done) {
  if (open_.contains(command.id)) {
    done({AdminStatus::kRefused, "another request with this id is under way: use a new id"});
    return;
  }
  if (open_.size() >= kMaxOpen) {
    done({AdminStatus::kRefused, "too many requests are under way: try again later"});
    return;
  }
  if (loop_->Now() >= command.deadline) {
    done({AdminStatus::kRefused, "the request timed out before it started: nothing was done"});
    return;
  }
  const std::string id = command.id;
  Open& open = open_[id];
  open.command = command;
  open.done = std::move(done);
  open.timeout = loop_->At(command.deadline, [this, id] {
    End(id, {.status = AdminStatus::kFailed,
             .message =
                 "no answer by the deadline; it may still happen: see `mainstay status` and `mainstay why`",
             .unknown = true});
  });
  begin_(command);
}

void AdminRequests::Answer(const std::string& id, AdminStatus status, std::string message) {
  End(id, {status, std::move(message)});
}

void AdminRequests::End(const std::string& id, const rpc::AdminAnswer& answer) {
  auto node = open_.extract(id);
  if (node.empty()) return;
  loop_->Cancel(node.mapped().timeout);
  ended_(node.mapped().command, answer);
  node.mapped().done(answer);
}

void AdminRequests::Close() {
  while (!open_.empty()) {
    Answer(open_.begin()->first, AdminStatus::kFailed,
           "the agent is shutting down; run `mainstay status` on another member");
  }
}

}  // namespace mainstay::agent
