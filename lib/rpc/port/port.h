// What an agent offers to the outside, as plain data: the seam between the API servers (HTTP, gRPC) and the
// sidecar's loop. Nothing here knows gRPC or protobuf. AgentApi (agent/sidecar) and RabbitmqApi
// (agent/rabbitmq) implement Port; lib/rpc and agent/http call it.
//
// Thread rules: every method of Port may be called from any thread and returns at once. Answers may come on
// any thread, each exactly once.
#ifndef MAINSTAY_LIB_RPC_PORT_PORT_H_
#define MAINSTAY_LIB_RPC_PORT_PORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/rpc/port/admin_command.h"
#include "lib/rpc/port/status_view.h"

namespace mainstay::rpc {

class Port {
 public:
  virtual ~Port() = default;

  // The newest published view; never null. The same pointer until something changed.
  virtual std::shared_ptr<const StatusView> Snapshot() const = 0;
  // When the loop last turned (BootClock): liveness of the agent itself depends on nothing else.
  virtual MonoTime LoopTurnedAt() const = 0;
  // Calls `changed` (any thread, must be quick, must not call back into Port) after each publication until
  // unsubscribed. After Unsubscribe returned, `changed` is not running and never runs again.
  virtual uint64_t Subscribe(std::function<void()> changed) = 0;
  virtual void Unsubscribe(uint64_t subscription) = 0;

  virtual void Submit(AdminCommand command, std::function<void(AdminAnswer)> done) = 0;

  // Peers. `done` may be called late or (shutting down) with an empty answer: the caller's deadline bounds
  // the wait. Report: gives the sender's report to the core and answers election::Describe().
  virtual void OnReport(election::PeerReport report, std::function<void(election::PeerReport)> done) = 0;
  virtual void OnFreeze(election::FreezeAsked asked, std::function<void(election::FreezeAnswered)> done) = 0;
  virtual void OnPromise(election::PromiseAsked asked,
                         std::function<void(election::PromiseAnswered)> done) = 0;
  // RabbitMQ's alone; of others kUnimplemented. kUnavailable: nothing fresh is known. Answered at once.
  virtual absl::StatusOr<std::string> BrokerFacts();
  // PostgreSQL's alone; of others kUnimplemented. Takes as long as the storage does, until `deadline` at most.
  virtual void ReadBackups(BackupQuestion question, MonoTime deadline,
                           std::function<void(absl::StatusOr<BackupAnswer>)> done);
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_PORT_PORT_H_
