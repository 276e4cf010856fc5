// The agent's API as a C++ interface, between the HTTP and gRPC servers and the agent's loop. Nothing here
// depends on gRPC or protobuf. AgentApi (agent/driver) and RabbitmqApi (agent/rabbitmq) implement it; lib/rpc
// and agent/http call it.
//
// Thread rules: every method of AgentInterface may be called from any thread and returns at once. Answers may come on
// any thread, each exactly once.
#ifndef MAINSTAY_LIB_RPC_API_AGENT_INTERFACE_H_
#define MAINSTAY_LIB_RPC_API_AGENT_INTERFACE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/rpc/api/admin_command.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::rpc {

class AgentInterface {
 public:
  virtual ~AgentInterface() = default;

  // The newest published view; never null. The same pointer until something changed.
  virtual std::shared_ptr<const StatusView> Snapshot() const = 0;
  // When the loop last turned (BootClock): liveness of the agent itself depends on nothing else.
  virtual MonoTime LoopTurnedAt() const = 0;
  // Calls `changed` (any thread, must be quick, must not call back into AgentInterface) after each publication until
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
  // RabbitMQ only; other engines return kUnimplemented. kUnavailable: no fresh facts are known. Does not
  // block.
  virtual absl::StatusOr<std::string> BrokerFacts();
  // PostgreSQL only; other engines answer kUnimplemented. Waits for the storage, until `deadline` at most.
  virtual void ReadBackups(BackupQuery question, MonoTime deadline,
                           std::function<void(absl::StatusOr<BackupAnswer>)> done);
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_API_AGENT_INTERFACE_H_
