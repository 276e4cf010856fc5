// Exports, imports and deletes a cluster's definitions and enables feature flags, over Erlang distribution.
// Needs neither the management API nor rabbitmqctl.
//
// Calls may block for long (kReadDeadline, kImportDeadline), so use a dedicated thread. All are idempotent.
// Errors: those of lib/rabbitmq/erlang/client.h; after kDeadlineExceeded or kUnknown, check what took effect.
// No message contains a secret.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARER_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/json.h"
#include "lib/rabbitmq/definitions/drift.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

inline constexpr Duration kReadDeadline = std::chrono::seconds(10);  // of each kind
inline constexpr Duration kImportDeadline =
    std::chrono::seconds(60);  // of each import: a vhost takes seconds

// An object that the broker rejected.
struct Refusal {
  std::string kind;  // "policies"
  Json object;
  std::string reason;  // the broker's, without secrets
};

class Declarer {
 public:
  explicit Declarer(erlang::Caller* caller) : caller_(*caller) {}  // outlives this

  // Reads all definitions except exclusive queues and the broker's own objects. More than about 14,000 objects of one
  // kind yield kResourceExhausted.
  absl::StatusOr<Json> Read();
  // Creates or updates these objects (existing queues and exchanges stay unchanged) and touches no others.
  // Returns those that the broker rejected; the rest are imported.
  absl::StatusOr<std::vector<Refusal>> Import(const Json& definitions);
  // Deletes an object. kFailedPrecondition for a queue with messages or consumers, or a vhost with queues.
  absl::Status Remove(const Removal& removal);
  // Counts the user's open connections on all running members.
  absl::StatusOr<int64_t> Connections(const std::string& user);

  // Feature flags that are stable and off.
  absl::StatusOr<std::vector<std::string>> FlagsOff();
  // Enables all stable feature flags. This rules out a downgrade to a version that lacks them.
  absl::Status EnableFlags();
  // The version that each node reports; kUnavailable if one does not answer.
  absl::StatusOr<std::vector<std::string>> Versions(const std::vector<std::string>& nodes);

 private:
  absl::StatusOr<Json> ReadInternalExchanges(const std::string& vhost);
  absl::StatusOr<std::string> ImportPart(const Json& part);
  absl::Status ImportHalves(const Json& part, std::vector<Refusal>* refused);
  absl::Status RemoveQueue(const erlang::Term& name);
  absl::Status RemoveBinding(const Json& object);
  absl::Status RemoveVhost(const std::string& name);
  absl::StatusOr<erlang::Term> Ask(const char* module, const char* function,
                                   std::vector<erlang::Term> arguments, Duration deadline = kReadDeadline);

  erlang::Caller& caller_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARER_H_
