// Lists, adds and removes replicas of quorum queues and streams, and forgets a dead node.
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/budget.h"
#include "lib/rabbitmq/erlang/text/codec.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

// Timeout for each member's replica states; short enough that a frozen member leaves time for the answer.
constexpr int64_t kReplicaStatesMs = 1500;
constexpr int64_t kMemberMs = 2500;  // how long the node waits for a membership change
constexpr int64_t kCoordinatorMs = 700;

std::vector<Term> NodeArguments(const std::vector<std::string>& nodes) {
  std::vector<Term> out;
  for (const std::string& n : nodes) out.push_back(Term::Atom(n));
  return out;
}

bool Has(const std::vector<std::string>& nodes, const std::string& node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

}  // namespace

absl::StatusOr<std::vector<CriticalQueue>> Control::QuorumCritical() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(budget, traits.quorum_critical));
  return ParseCritical(answer);
}

absl::StatusOr<Term> Control::AskRecords(const Budget& budget, const char* type) {
  return Ask(budget, {"rabbit_amqqueue", "list_by_type"}, {Term::Atom(type)});
}

// Makes one call per node; the server's own listing makes one per queue and member.
absl::Status Control::AskReplicaStates(const Budget& budget, const std::vector<std::string>& nodes,
                                       std::vector<ReplicatedQueue>* queues) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term answers,
      Ask(budget, {"erpc", "multicall"},
          {Term::List(NodeArguments(nodes)), Term::Atom("rabbit_quorum_queue"),
           Term::Atom("all_replica_states"), Term::List({}), Term::Integer(kReplicaStatesMs)}));
  return AddReplicaStates(nodes, answers, queues);
}

// The stream coordinator's local replica knows the state of all streams, so one call is enough.
absl::StatusOr<std::vector<ReplicatedQueue>> Control::ListStreams(const Budget& budget) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term records, AskRecords(budget, "stream"));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<ReplicatedQueue> streams, ParseStreamRecords(records));
  if (streams.empty()) return streams;
  std::vector<Term> ids;
  for (const ReplicatedQueue& q : streams) ids.push_back(q.stream_id);
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term answers,
      Ask(budget, {"lists", "map"},
          {erlang::ExportedFunction("rabbit_stream_coordinator", "members", 1), Term::List(std::move(ids))}));
  MAINSTAY_RETURN_IF_ERROR(AddStreamStates(answers, &streams));
  return streams;
}

absl::StatusOr<std::vector<ReplicatedQueue>> Control::ReplicatedQueues() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Term records, AskRecords(budget, "quorum"));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<ReplicatedQueue> queues, ParseQueueRecords(records));
  std::vector<std::string> nodes;
  for (const ReplicatedQueue& q : queues) nodes.insert(nodes.end(), q.members.begin(), q.members.end());
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  if (!nodes.empty()) MAINSTAY_RETURN_IF_ERROR(AskReplicaStates(budget, nodes, &queues));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<ReplicatedQueue> streams, ListStreams(budget));
  std::move(streams.begin(), streams.end(), std::back_inserter(queues));
  return queues;
}

absl::StatusOr<std::vector<std::string>> Control::QueuesOnlyOn(const std::string& node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term records, AskRecords(Budget(), "classic"));
  return ParseOnlyOn(node, records);
}

absl::StatusOr<size_t> Control::LedHere() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Term records, AskRecords(budget, "quorum"));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<ReplicatedQueue> queues, ParseQueueRecords(records));
  if (queues.empty()) return 0;
  MAINSTAY_RETURN_IF_ERROR(AskReplicaStates(budget, {node_}, &queues));
  return static_cast<size_t>(std::count_if(queues.begin(), queues.end(),
                                           [&](const ReplicatedQueue& q) { return q.leader == node_; }));
}

absl::StatusOr<std::vector<ReplicaProgress>> Control::Progress(const ReplicatedQueue& queue) {
  const char* module = queue.stream ? "rabbit_stream_queue" : "rabbit_quorum_queue";
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(Budget(), {module, "status"},
                                                   {Term::Binary(queue.vhost), Term::Binary(queue.name)}));
  return queue.stream ? ParseStreamProgress(answer) : ParseProgress(answer);
}

// The replica asks for pre-votes, which it cannot win. A leader answers that by writing to all followers (ra_server.erl).
absl::Status Control::WakeReplica(const ReplicatedQueue& queue, const std::string& node) {
  constexpr int64_t kWakeMs = 1000;
  const Term server = Term::Tuple({Term::Atom(queue.raft_name), Term::Atom(node)});
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(Budget(), {"ra", "trigger_election"}, {server, Term::Integer(kWakeMs)}));
  return In(ParseDone(answer), absl::StrCat("waking the empty replica on ", node));
}

absl::Status Control::AddMember(const std::string& vhost, const std::string& queue,
                                const std::string& on_node) {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  std::vector<Term> arguments = {Term::Binary(vhost), Term::Binary(queue), Term::Atom(on_node)};
  if (traits.add_member_promotable) {
    // Without this flag the leader counts the new replica as a voter and so never promotes it, while the replica
    // waits for that and ignores all elections (add_member in rabbit_quorum_queue.erl, ra_server.erl).
    MAINSTAY_ASSIGN_OR_RETURN(const Term promotes,
                              Ask(budget, {"rabbit_feature_flags", "is_enabled"},
                                  {Term::Atom("quorum_queue_non_voters"), Term::Atom("non_blocking")}));
    arguments.push_back(Term::Atom(promotes.IsAtom("true") ? "promotable" : "voter"));
  }
  arguments.push_back(Term::Integer(kMemberMs));
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(budget, {"rabbit_quorum_queue", "add_member"}, std::move(arguments)));
  return In(ParseDone(answer), absl::StrCat("a replica of ", queue, " on ", on_node));
}

absl::Status Control::DeleteMember(const std::string& vhost, const std::string& queue,
                                   const std::string& on_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(Budget(), {"rabbit_quorum_queue", "delete_member"},
                                {Term::Binary(vhost), Term::Binary(queue), Term::Atom(on_node)}));
  return In(ParseDone(answer), absl::StrCat("the replica of ", queue, " on ", on_node));
}

absl::Status Control::AddStreamReplica(const std::string& vhost, const std::string& stream,
                                       const std::string& on_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(Budget(), {"rabbit_stream_queue", "add_replica"},
                                {Term::Binary(vhost), Term::Binary(stream), Term::Atom(on_node)}));
  return In(ParseDone(answer), absl::StrCat("a replica of stream ", stream, " on ", on_node));
}

absl::Status Control::DeleteStreamReplica(const std::string& vhost, const std::string& stream,
                                          const std::string& on_node) {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<ReplicatedQueue> streams, ListStreams(budget));
  for (const ReplicatedQueue& q : streams)
    if (q.vhost == vhost && q.name == stream && Has(q.members, on_node))
      return DropStreamReplica(budget, q, on_node);
  return absl::OkStatus();
}

// Calls the coordinator directly: until 3.12, rabbit_stream_queue refuses to do this for a node that is down.
absl::Status Control::DropStreamReplica(const Budget& budget, const ReplicatedQueue& stream,
                                        const std::string& on_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(budget, {"rabbit_stream_coordinator", "delete_replica"},
                                                   {stream.stream_id, Term::Atom(on_node)}));
  // {ok, Reply, Leader}
  const Term& reply = answer.IsTuple(3, "ok") ? answer.items()[1] : answer;
  return In(ParseDone(reply), absl::StrCat("the replica of stream ", stream.name, " on ", on_node));
}

absl::Status Control::LeaveStreamCoordinator(const Budget& budget, const std::string& node) {
  const auto server = [](const std::string& on) {
    return Term::Tuple({Term::Atom("rabbit_stream_coordinator"), Term::Atom(on)});
  };
  MAINSTAY_ASSIGN_OR_RETURN(const Term found,
                            Ask(budget, {"ra", "members"}, {server(node_), Term::Integer(kCoordinatorMs)}));
  if (found.IsTuple(2, "error") && found.items()[1].IsAtom("noproc")) return absl::OkStatus();  // no streams
  if (!found.IsTuple(3, "ok")) return ParseDone(found);
  const std::vector<Term>& members = found.items()[1].items();
  if (std::find(members.begin(), members.end(), server(node)) == members.end()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term removed,
      Ask(budget, {"ra", "remove_member"}, {found.items()[2], server(node), Term::Integer(kCoordinatorMs)}));
  return In(ParseDone(removed), absl::StrCat("taking ", node, " out of the stream coordinator"));
}

absl::Status Control::LeaveStreamCoordinator(const std::string& node) {
  return LeaveStreamCoordinator(Budget(), node);
}

absl::StatusOr<std::vector<MemberChange>> Control::Grow(const std::string& on_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(Budget(), {"rabbit_quorum_queue", "grow"},
                                                   {Term::Atom(on_node), Term::String(".*"),
                                                    Term::String(".*"), Term::Atom("all")}));
  return ParseMemberChanges(answer);
}

absl::StatusOr<std::vector<MemberChange>> Control::Shrink(const std::string& on_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(Budget(), {"rabbit_quorum_queue", "shrink_all"}, {Term::Atom(on_node)}));
  return ParseMemberChanges(answer);
}

// Replicas are dropped before the node is forgotten: a leftover replica makes the queue's quorum harder to
// reach, and nothing would show why. (rabbitmqctl does it in this order from 4.2 on.)
absl::Status Control::DropReplicas(const Budget& budget, const std::string& dead_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term shrunk,
                            Ask(budget, {"rabbit_quorum_queue", "shrink_all"}, {Term::Atom(dead_node)}));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<MemberChange> changes, ParseMemberChanges(shrunk));
  for (const MemberChange& c : changes) {
    // "last_node": this was the only replica, and its messages were lost with the node.
    if (c.error.empty() || c.error == "last_node") continue;
    return absl::FailedPreconditionError(absl::StrCat("queue '", c.queue, "' in vhost '", c.vhost,
                                                      "' keeps its replica on ", dead_node, ": ", c.error));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<ReplicatedQueue> streams, ListStreams(budget));
  for (const ReplicatedQueue& q : streams)
    if (Has(q.members, dead_node) && q.members.size() > 1)
      MAINSTAY_RETURN_IF_ERROR(DropStreamReplica(budget, q, dead_node));
  return absl::OkStatus();
}

// Until 3.12, forgetting a node deletes every stream whose recorded leader it is, including all replicas.
absl::Status Control::CheckStreamLeaders(const Budget& budget, const std::string& dead_node) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term records, AskRecords(budget, "stream"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<ReplicatedQueue> streams, ParseStreamRecords(records));
  for (const ReplicatedQueue& q : streams)
    if (q.record_leader == dead_node && (q.members.size() > 1 || !Has(q.members, dead_node)))
      return absl::FailedPreconditionError(
          absl::StrCat("stream '", q.name, "' in vhost '", q.vhost, "' is still led by ", dead_node,
                       " and would be deleted with it; wait until it has a new leader"));
  return absl::OkStatus();
}

absl::Status Control::Forget(const std::string& dead_node) {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> all, AskNodes(budget, traits.members));
  if (!Has(all, dead_node)) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> running, AskNodes(budget, traits.running_members));
  if (Has(running, dead_node))
    return absl::FailedPreconditionError(
        absl::StrCat(dead_node, " is still running: stop it before removing it"));
  MAINSTAY_RETURN_IF_ERROR(DropReplicas(budget, dead_node));
  // Remove it now: the broker does so only after half a minute, and meanwhile the coordinator may lose its
  // majority. Errors are ignored, because a coordinator without a majority cannot change its members.
  LeaveStreamCoordinator(budget, dead_node).IgnoreError();
  if (traits.forget_takes_streams) MAINSTAY_RETURN_IF_ERROR(CheckStreamLeaders(budget, dead_node));
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(budget, traits.forget, {Term::Atom(dead_node), Term::Atom("false")}));
  const absl::Status done = ParseDone(answer);
  if (absl::StrContains(done.message(), "not_a_cluster_node")) return absl::OkStatus();
  return In(done, absl::StrCat("forgetting ", dead_node));
}

absl::Status Control::QueuesAlone() {
  const auto answer =
      Ask(Budget(), {"rabbit_quorum_queue", "force_all_queues_shrink_member_to_current_member"});
  // This takes milliseconds per queue; the node continues after our call times out.
  if (absl::IsDeadlineExceeded(answer.status())) return absl::OkStatus();
  if (!answer.ok()) return answer.status();
  // A list has the queues that failed, each with its reason: those have no replica here.
  return answer->IsList() ? absl::OkStatus() : ParseDone(*answer);
}

}  // namespace mainstay::rabbitmq
