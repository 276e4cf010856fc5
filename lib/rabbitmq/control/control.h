// RabbitMQ asked and steered by Erlang's distribution: what rabbitmqctl does, without starting an Erlang for it.
//
// Each function answers within kCallDeadline (3 s) in all, however many calls it makes, or says that it does
// not know: kDeadlineExceeded or kUnknown. What changes something may then have been done, or still be under
// way in the node: ask (Members, Draining, ReplicatedQueues) before it is repeated. All of them may be repeated:
// what is done already is ok.
//
// Thread rules: one thread at a time; it blocks. Errors: those of
// lib/rabbitmq/erlang/client.h (kUnimplemented: that version has no such thing,
// and what to do instead) and kDataLoss (an answer of a shape that is not known).
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_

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

// The answers that decide about probes, of one moment.
struct Check {
  BootState boot = BootState::kStopped;
  // Known once RabbitMQ runs; empty before.
  std::vector<Alarm> alarms;  // of the whole cluster
  std::vector<std::string>
      partitions;  // nodes that this one was cut off from, until it is restarted (Mnesia)
};

struct ClusterMembers {
  std::vector<std::string> all;
  std::vector<std::string> running;
  std::vector<std::string> disc;  // those that keep the metadata
};

class Control {
 public:
  // `caller` outlives this. `node` is whom it calls, in the name of whom drain and such are asked for.
  Control(erlang::Caller* caller, std::string node) : caller_(*caller), node_(std::move(node)) {}

  // ---- asking ----
  absl::StatusOr<Check> CheckHealth();  // boot state, then alarms and partitions
  absl::StatusOr<Version> GetVersion();
  absl::StatusOr<BootState> Boot();
  absl::StatusOr<bool> IsRunning();
  absl::StatusOr<bool> IsBooting();
  absl::StatusOr<std::vector<Alarm>> Alarms();
  // Of an alarm of memory or disk. The alarm's own node is asked, through this one.
  absl::StatusOr<Shortage> ShortageOf(const Alarm& alarm);
  absl::StatusOr<std::vector<std::string>> Partitions();  // always none from 4.3 on
  absl::StatusOr<ClusterMembers> Members();
  // Other nodes that this one is connected to, hidden ones left out: of Erlang, whether RabbitMQ runs there
  // or not. Also while RabbitMQ is stopped here.
  absl::StatusOr<std::vector<std::string>> ConnectedNodes();
  // The same for all members, for ever. A node without one makes it: ask only when it is ready.
  absl::StatusOr<std::string> ClusterId();
  // Who else ran when this node stopped, while it waits for them; of one that runs: who runs. Mnesia only.
  absl::StatusOr<std::vector<std::string>> NodesAtShutdown();
  // It says so from the beginning of a drain on, which takes longer the more queues there are: LedHere tells
  // how far it is.
  absl::StatusOr<bool> Draining();
  // The effect of a drain, which holds even when RabbitMQ has lost the flag that Draining reads.
  absl::StatusOr<bool> ListenersSuspended();
  absl::StatusOr<size_t> LedHere();  // quorum queues whose leader is on this node
  absl::StatusOr<std::vector<CriticalQueue>> QuorumCritical();
  // Its metadata are in Khepri: whatever is declared there needs a majority of the members. From 3.13 on it
  // may be so, from 4.3 on it is.
  absl::StatusOr<bool> OnKhepri();
  // Quorum queues, then streams. Some 4,000 of them; more are kResourceExhausted.
  absl::StatusOr<std::vector<ReplicatedQueue>> ReplicatedQueues();
  // How far each replica of one queue is. The members are asked one after the other: a frozen one takes all
  // the time there is.
  absl::StatusOr<std::vector<ReplicaProgress>> Progress(const ReplicatedQueue& queue);
  // Classic queues that would be gone with that node, and their messages, as people read them. Some 15,000 in
  // the cluster; more are kResourceExhausted.
  absl::StatusOr<std::vector<std::string>> QueuesOnlyOn(const std::string& node);
  absl::StatusOr<std::vector<FeatureFlag>> FeatureFlags();

  // ---- changing ----
  absl::Status
  Drain();  // closes listeners and clients, moves leaders away: only this connection speaks afterwards
  absl::Status Revive();
  absl::Status StopApp();  // RabbitMQ in the node, which stays; returns before it is over
  absl::Status AddMember(const std::string& vhost, const std::string& queue, const std::string& on_node);
  absl::Status DeleteMember(const std::string& vhost, const std::string& queue, const std::string& on_node);
  absl::Status AddStreamReplica(const std::string& vhost, const std::string& stream,
                                const std::string& on_node);
  absl::Status DeleteStreamReplica(const std::string& vhost, const std::string& stream,
                                   const std::string& on_node);
  // Takes a node that shall leave out of the group that leads all streams. Of two members the other one could not do
  // that any more when this one has stopped.
  absl::Status LeaveStreamCoordinator(const std::string& node);
  absl::StatusOr<std::vector<MemberChange>> Grow(
      const std::string& on_node);  // every queue without a replica there
  absl::StatusOr<std::vector<MemberChange>> Shrink(const std::string& on_node);  // every queue with one
  absl::Status Rebalance();
  // Takes a node that is down, and never returns, out of the cluster: its
  // replicas first, then itself. One that is only cut off looks the same
  // from here: whoever calls this knows better, from that node's own agent.
  absl::Status Forget(const std::string& dead_node);
  // The next start of this node waits for nobody: what only the others have is lost.
  absl::Status ForceBoot();
  // The same with Khepri, while this node boots or runs: from now on it is a cluster of its own. Whoever else
  // has data of that cluster may not come back with them: a majority of the others would be a second one.
  // kFailedPrecondition: its metadata are not in Khepri.
  absl::Status StandAlone();
  // After StandAlone: each quorum queue goes on with its replica here. What only the others had is lost; a
  // queue without a replica here stays without a leader.
  absl::Status QueuesAlone();
  // The cluster's id and name are these, whatever definitions somebody imported said.
  absl::Status SetIdentity(const std::string& id, const std::string& name);

 private:
  class Budget;  // one deadline for all calls of one function
  absl::StatusOr<erlang::Term> Ask(const Budget& budget, const Function& function,
                                   std::vector<erlang::Term> arguments = {});
  // Asked each time: the node may have been restarted as another version behind the caller's connection.
  absl::StatusOr<Traits> AskTraits(const Budget& budget);
  // Its metadata are there and not in Mnesia.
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
  absl::StatusOr<bool> IsDraining(const Budget& budget);
  absl::Status SetDraining(bool drain);

  erlang::Caller& caller_;
  const std::string node_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_CONTROL_H_
