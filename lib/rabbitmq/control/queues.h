// Parses RabbitMQ's records of quorum queues, streams and classic queues: where their replicas are, which are
// online, and their progress. No I/O; as strict as parse.h.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_QUEUES_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_QUEUES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::rabbitmq {

// A quorum queue or a stream.
struct ReplicatedQueue {
  std::string vhost;
  std::string name;
  bool stream = false;
  std::string raft_name;             // of its Raft group, the same on all members; a stream has none
  erlang::Term stream_id;            // at the stream coordinator
  std::string record_leader;         // a stream's leader as its metadata name it, which may be gone
  size_t declared_size = 0;          // x-initial-cluster-size of a stream, or its policy's; 0: unset
  std::vector<std::string> members;  // nodes, sorted
  std::vector<std::string> online;   // those of them where a replica runs
  std::vector<std::string> unknown;  // those of them that did not answer
  std::string leader;                // "": none, or unknown
  // Those of `online` in another Raft state than leader or follower. RabbitMQ counts them toward no quorum.
  std::vector<std::string> not_following;
};

// Parse the records of quorum queues and of streams. `online` stays empty.
absl::StatusOr<std::vector<ReplicatedQueue>> ParseQueueRecords(const erlang::Term& term);
absl::StatusOr<std::vector<ReplicatedQueue>> ParseStreamRecords(const erlang::Term& term);
// Adds to `queues` the answers of `nodes` (erpc:multicall, same order) to
// rabbit_quorum_queue:all_replica_states/0.
absl::Status AddReplicaStates(const std::vector<std::string>& nodes, const erlang::Term& answers,
                              std::vector<ReplicatedQueue>* queues);
// Adds to `streams` the answers of rabbit_stream_coordinator:members/1, in the same order.
absl::Status AddStreamStates(const erlang::Term& answers, std::vector<ReplicatedQueue>* streams);

// Display names of the classic queues that would be lost with `node`: durable, neither exclusive nor
// auto-delete, and without a synchronized mirror elsewhere (mirrors exist until 3.13).
absl::StatusOr<std::vector<std::string>> ParseOnlyOn(const std::string& node, const erlang::Term& records);

// The result of grow or shrink for one queue.
struct MemberChange {
  std::string vhost;
  std::string queue;
  int members = 0;    // after it
  std::string error;  // "": done
};
absl::StatusOr<std::vector<MemberChange>> ParseMemberChanges(const erlang::Term& term);

// How far a queue's replica is: indices of its Raft log, or offsets of its stream.
struct ReplicaProgress {
  std::string node;
  bool running = false;  // false: no answer, so the indices are invalid
  bool leader = false;
  int64_t last = 0;    // of the last entry it has
  int64_t commit = 0;  // of the last one that it knows a majority to have
  bool votes = true;   // false: it ignores elections, as a new replica does until it is promoted
  bool blank = false;  // it has never heard of a leader
};
// Parse rabbit_quorum_queue:status(VHost, Name) of 3.10 to 4.3, and rabbit_stream_queue:status.
absl::StatusOr<std::vector<ReplicaProgress>> ParseProgress(const erlang::Term& term);
absl::StatusOr<std::vector<ReplicaProgress>> ParseStreamProgress(const erlang::Term& term);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_QUEUES_H_
