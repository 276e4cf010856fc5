// Reads, makes and removes a cluster's definitions by Erlang's distribution: what the management API and
// `rabbitmqctl import_definitions` do, without either.
//
// Calls may take long (kReadDeadline, kImportDeadline): not for a thread that others
// wait for. All may be repeated: what is there already is fine. Thread rules: one
// thread at a time; it blocks. Errors: those of lib/rabbitmq/erlang/client.h; after
// kDeadlineExceeded and kUnknown check what took effect. No text has a secret.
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

// What the broker would not have.
struct Refusal {
  std::string kind;  // "policies"
  Json object;
  std::string reason;  // the broker's, without secrets
};

class Declarer {
 public:
  explicit Declarer(erlang::Caller* caller) : caller_(*caller) {}  // outlives this

  // All there is, but exclusive queues and what is internal.
  // Some 14,000 objects of a kind; more are kResourceExhausted.
  absl::StatusOr<Json> Read();
  // What exists is set to this (queues and exchanges are left), nothing else is touched. What the broker
  // refuses is answered, and all else is made.
  absl::StatusOr<std::vector<Refusal>> Import(const Json& definitions);
  // A queue only when it is empty and nobody consumes from
  // it, a vhost only without queues: kFailedPrecondition.
  absl::Status Remove(const Removal& removal);
  // Of that user, on all members that run.
  absl::StatusOr<int64_t> Connections(const std::string& user);

  // Feature flags that are stable and off.
  absl::StatusOr<std::vector<std::string>> FlagsOff();
  // All stable ones. There is no way back to a version that does not know them.
  absl::Status EnableFlags();
  // Of each of these nodes, as it says itself; kUnavailable when one does not.
  absl::StatusOr<std::vector<std::string>> Versions(const std::vector<std::string>& nodes);

 private:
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
