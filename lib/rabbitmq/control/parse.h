// Parses RabbitMQ's answers to the calls of control.h (alarms, nodes, feature flags). No I/O, so unit tests
// and the fuzzer can use it.
//
// Parsing is strict, so that a misread answer never looks healthy: an unknown shape yields kDataLoss with the
// term, never an empty list.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_PARSE_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_PARSE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/rabbitmq/control/boot_state.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::rabbitmq {

absl::StatusOr<BootState> ParseBootState(const erlang::Term& term);

absl::StatusOr<bool> ParseBoolean(const erlang::Term& term);

struct Alarm {
  std::string resource;  // "memory", "disk", "file_descriptor_limit"
  std::string node;      // whose; "": of the node that was asked
  friend bool operator==(const Alarm&, const Alarm&) = default;
};
absl::StatusOr<std::vector<Alarm>> ParseAlarms(const erlang::Term& term);

// The usage and limit behind a memory or disk alarm, in bytes.
struct Shortage {
  std::string resource, node;  // as in the alarm
  int64_t has = 0;             // memory that it uses, or disk that is free
  int64_t limit = 0;           // maximum for memory, minimum for free disk
};

// A list of atoms, sorted.
absl::StatusOr<std::vector<std::string>> ParseNodes(const erlang::Term& term);

// {All, Disc, Running}, each a list of nodes.
struct ClusterFiles {
  std::vector<std::string> all;
  std::vector<std::string> disc;
  std::vector<std::string> running_at_shutdown;
};
absl::StatusOr<ClusterFiles> ParseClusterFiles(const erlang::Term& term);
// Parses the file nodes_running_at_shutdown in the data directory: "[rabbit@a,'rabbit@b-1'].".
absl::StatusOr<std::vector<std::string>> ParseNodesFile(absl::string_view text);

// Queues that lose their quorum when the node that was asked stops; also other Raft groups (type "process").
struct CriticalQueue {
  std::string name;          // display name: "queue 'orders' in vhost '/'"
  std::string type;          // "quorum", "stream", "process"
  std::string vhost, queue;  // "": it is no queue
};
absl::StatusOr<std::vector<CriticalQueue>> ParseCritical(const erlang::Term& term);

// The error for a term that is not the expected `what`.
absl::Status UnexpectedTerm(absl::string_view what, const erlang::Term& term);

// ok, {ok, _} -> ok; {error, Reason} -> kFailedPrecondition with the reason; the rest is kDataLoss.
absl::Status ParseDone(const erlang::Term& term);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_PARSE_H_
