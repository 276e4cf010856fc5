// Queries and controls a RabbitMQ node over Erlang distribution (health, alarms, drain, queue replicas,
// forget, force boot): what rabbitmqctl does, without starting an Erlang VM.
//
// Each function returns within kCallDeadline (3 s), however many calls it makes. After kDeadlineExceeded or
// kUnknown a change may be done or still running, so check (Members, Draining, ReplicatedQueues) before
// retrying. All functions are idempotent.
//
// Calls block. Errors: those of lib/rabbitmq/erlang/client.h (kUnimplemented: this version lacks the feature;
// the message names an alternative) and kDataLoss (an answer of unknown shape).
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/control/queues.h"
#include "lib/rabbitmq/control/traits.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

// The inputs of the health probes, queried together.
struct Check {
  BootState boot = BootState::kStopped;
  // Known once RabbitMQ runs; empty before.
  std::vector<Alarm> alarms;            // of the whole cluster
  std::vector<std::string> partitions;  // nodes it was cut off from; cleared by a restart (Mnesia)
};

struct ClusterMembers {
  std::vector<std::string> all;
  std::vector<std::string> running;
  std::vector<std::string> disc;  // those that keep the metadata
};

class Control {
 public:
  // `caller` must outlive this object. `node` is the name of the node that it calls.
  Control(erlang::Caller* caller, std::string node) : caller_(*caller), node_(std::move(node)) {}

  // Saves a call in most functions. Only for a caller that sees each new connection, and then sets nullopt.
  void SetVersion(std::optional<Version> version) { version_ = version; }

  // ---- queries ----
  absl::StatusOr<Check> CheckHealth();  // boot state, then alarms and partitions
  absl::StatusOr<Version> GetVersion();
  absl::StatusOr<BootState> Boot();
  absl::StatusOr<bool> IsRunning();
  // The usage and limit behind a memory or disk alarm, fetched from the alarmed node through this one.
  absl::StatusOr<Shortage> ShortageOf(const Alarm& alarm);
  absl::StatusOr<ClusterMembers> Members();
  // The visible Erlang nodes that this one is connected to, whether or not RabbitMQ runs on them or here.
  absl::StatusOr<std::vector<std::string>> ConnectedNodes();
  // The cluster's permanent id. Call only when the node is ready: a node without an id would create one.
  absl::StatusOr<std::string> ClusterId();
  // While the node boots, the nodes that ran when it stopped; afterwards, those that run now. Mnesia only.
  absl::StatusOr<std::vector<std::string>> NodesAtShutdown();
  // True from the start of a drain, which takes longer with more queues. LedHere shows its progress.
  absl::StatusOr<bool> Draining();
  // The effect of a drain, which holds even when RabbitMQ has lost the flag that Draining reads.
  absl::StatusOr<bool> ListenersSuspended();
  absl::StatusOr<size_t> LedHere();  // quorum queues whose leader is on this node
  absl::StatusOr<std::vector<CriticalQueue>> QuorumCritical();
  // Whether the metadata are in Khepri, where every declaration needs a majority of the members. Optional
  // from 3.13 on, always true from 4.3 on.
  absl::StatusOr<bool> OnKhepri();
  // Lists quorum queues, then streams. More than about 4,000 yield kResourceExhausted.
  absl::StatusOr<std::vector<ReplicatedQueue>> ReplicatedQueues();
  // The progress of each replica of one queue.
  // Members are queried in sequence, so a frozen one uses up the deadline.
  absl::StatusOr<std::vector<ReplicaProgress>> Progress(const ReplicatedQueue& queue);
  // Has the leader of a quorum queue send its log to the blank replica on `node`.
  absl::Status WakeReplica(const ReplicatedQueue& queue, const std::string& node);
  // Display names of the classic queues that would be lost with `node`. More than about 15,000 classic queues
  // in the cluster yield kResourceExhausted.
  absl::StatusOr<std::vector<std::string>> QueuesOnlyOn(const std::string& node);

  // ---- changes ----
  absl::Status Drain();  // closes listeners and client connections, moves queue leaders away
  absl::Status Revive();
  absl::Status StopApp();  // stops RabbitMQ but not the VM; may return before it is done
  absl::Status AddMember(const std::string& vhost, const std::string& queue, const std::string& on_node);
  absl::Status DeleteMember(const std::string& vhost, const std::string& queue, const std::string& on_node);
  absl::Status AddStreamReplica(const std::string& vhost, const std::string& stream,
                                const std::string& on_node);
  absl::Status DeleteStreamReplica(const std::string& vhost, const std::string& stream,
                                   const std::string& on_node);
  // Removes a departing node from the stream coordinator. With two members this must happen before the node
  // stops, because the other has no majority afterwards.
  absl::Status LeaveStreamCoordinator(const std::string& node);
  absl::StatusOr<std::vector<MemberChange>> Grow(
      const std::string& on_node);  // every queue without a replica there
  absl::StatusOr<std::vector<MemberChange>> Shrink(const std::string& on_node);  // every queue with one
  absl::Status Rebalance();
  // Removes a permanently dead node from the cluster, its replicas first. A partitioned node looks the same
  // from here, so the caller must rule that out with the node's agent.
  absl::Status Forget(const std::string& dead_node);
  // Makes the node's next start skip waiting for peers. Data that only they have are lost.
  absl::Status ForceBoot();
  // Khepri's forced boot: makes this booting or running node a cluster of its own. The other members must not
  // return with their data, or a majority of them would form a second cluster. kFailedPrecondition: the
  // metadata are not in Khepri.
  absl::Status StandAlone();
  // After StandAlone: shrinks each quorum queue to its local replica. What only the others had is lost; a
  // queue without a replica here stays without a leader.
  absl::Status QueuesAlone();
  // Sets the cluster's id and name, which an import of definitions may have overwritten.
  absl::Status SetIdentity(const std::string& id, const std::string& name);

 private:
  class Budget;  // one deadline for all calls of one function
  absl::StatusOr<erlang::Term> Ask(const Budget& budget, const Function& function,
                                   std::vector<erlang::Term> arguments = {});
  // Without SetVersion it asks each time: the node may have been restarted as another version.
  absl::StatusOr<Traits> AskTraits(const Budget& budget);
  absl::StatusOr<bool> OnKhepri(const Budget& budget, const Traits& traits);
  absl::StatusOr<std::vector<std::string>> AskNodes(const Budget& budget, const Function& function,
                                                    std::vector<erlang::Term> arguments = {});
  absl::StatusOr<erlang::Term> AskRecords(const Budget& budget, const char* type);
  absl::StatusOr<std::vector<ReplicatedQueue>> ListStreams(const Budget& budget);
  absl::Status AskReplicaStates(const Budget& budget, const std::vector<std::string>& nodes,
                                std::vector<ReplicatedQueue>* queues);
  absl::Status DropStreamReplica(const Budget& budget, const ReplicatedQueue& stream,
                                 const std::string& on_node);
  absl::Status LeaveStreamCoordinator(const Budget& budget, const std::string& node);
  absl::Status DropReplicas(const Budget& budget, const std::string& dead_node);
  absl::Status CheckStreamLeaders(const Budget& budget, const std::string& dead_node);
  absl::Status CheckFilesReadable(const Budget& budget, const Traits& traits);
  absl::StatusOr<bool> IsDraining(const Budget& budget);
  absl::Status SetDraining(bool drain);

  erlang::Caller& caller_;
  const std::string node_;
  std::optional<Version> version_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_
