// Queues as the node's metadata have them: on which nodes they have replicas, which of those run, how far they
// are. Plain values read out of a node's answers, without I/O; as strict as parse.h.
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
  size_t declared_size = 0;          // x-initial-cluster-size of a stream, or its policy's; 0: not said
  std::vector<std::string> members;  // nodes, sorted
  std::vector<std::string> online;   // those of them where a replica runs
  std::vector<std::string> unknown;  // those of them that did not answer
  std::string leader;                // "": none, or unknown
};

// Records of queues of that type, without who is online.
absl::StatusOr<std::vector<ReplicatedQueue>> ParseQueueRecords(const erlang::Term& term);
absl::StatusOr<std::vector<ReplicatedQueue>> ParseStreamRecords(const erlang::Term& term);
// The answers of `nodes` (erpc:multicall, in that order) to
// rabbit_quorum_queue:all_replica_states/0, into the queues.
absl::Status AddReplicaStates(const std::vector<std::string>& nodes, const erlang::Term& answers,
                              std::vector<ReplicatedQueue>* queues);
// What rabbit_stream_coordinator:members/1 answered for each of them, in that order.
absl::Status AddStreamStates(const erlang::Term& answers, std::vector<ReplicatedQueue>* streams);

// Of the records of classic queues: "queue 'orders' in vhost '/'" of each that would be gone with `node`: one
// that outlives its clients and a restart, and has no complete copy elsewhere (mirrored, until 3.13).
absl::StatusOr<std::vector<std::string>> ParseOnlyOn(const std::string& node, const erlang::Term& records);

// Of grow and shrink, per queue.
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
  bool running = false;  // false: nobody answers there, the indices mean nothing
  bool leader = false;
  int64_t last = 0;    // of the last entry it has
  int64_t commit = 0;  // of the last one that it knows a majority to have
};
// Of rabbit_quorum_queue:status(VHost, Name), as 3.10 to 4.3 answer it; and of rabbit_stream_queue's.
absl::StatusOr<std::vector<ReplicaProgress>> ParseProgress(const erlang::Term& term);
absl::StatusOr<std::vector<ReplicaProgress>> ParseStreamProgress(const erlang::Term& term);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_QUEUES_H_
