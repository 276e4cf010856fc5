#include "lib/rabbitmq/control/queues.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/erlang/text/codec.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;
using Kind = Term::Kind;

struct QueueName {
  std::string vhost;
  std::string name;
};

// {resource, <<"/">>, queue, <<"orders">>}
std::optional<QueueName> ParseQueueName(const Term& term) {
  if (!term.IsTuple(4, "resource") || term.items()[1].kind() != Kind::kBinary ||
      term.items()[3].kind() != Kind::kBinary)
    return std::nullopt;
  return QueueName{term.items()[1].text(), term.items()[3].text()};
}

// Places in the record amqqueue (deps/rabbit/src/amqqueue.erl): its tag is the first. The last is type_state.
constexpr size_t kRecordName = 1;
constexpr size_t kRecordDurable = 2;
constexpr size_t kRecordAutoDelete = 3;
constexpr size_t kRecordOwner = 4;
constexpr size_t kRecordArguments = 5;
constexpr size_t kRecordPid = 6;
constexpr size_t kRecordCompleteMirrors = 8;
constexpr size_t kRecordPolicy = 10;
constexpr size_t kLeastRecord = 20;

absl::Status CheckRecord(const Term& term) {
  if (term.kind() != Kind::kTuple || term.items().size() < kLeastRecord ||
      !term.items()[0].IsAtom("amqqueue") || !ParseQueueName(term.items()[kRecordName]).has_value())
    return UnexpectedTerm("queue", term);
  return absl::OkStatus();
}

// The nodes of type_state: a list, or (4.3) the keys of a map.
absl::StatusOr<std::vector<std::string>> ParseQueueNodes(const Term& nodes) {
  if (nodes.kind() != Kind::kMap) return ParseNodes(nodes);
  std::vector<Term> keys;
  for (size_t i = 0; i < nodes.items().size(); i += 2) keys.push_back(nodes.items()[i]);
  return ParseNodes(Term::List(std::move(keys)));
}

// What quorum queues and streams have in common.
absl::StatusOr<ReplicatedQueue> ParseReplicated(const Term& term) {
  MAINSTAY_RETURN_IF_ERROR(CheckRecord(term));
  const Term* nodes = term.items().back().Find("nodes");
  if (nodes == nullptr) return UnexpectedTerm("queue with replicas", term);
  const auto name = ParseQueueName(term.items()[kRecordName]);
  ReplicatedQueue out;
  out.vhost = name->vhost;
  out.name = name->name;
  MAINSTAY_ASSIGN_OR_RETURN(out.members, ParseQueueNodes(*nodes));
  return out;
}

absl::StatusOr<ReplicatedQueue> ParseQuorumQueue(const Term& term) {
  MAINSTAY_ASSIGN_OR_RETURN(ReplicatedQueue out, ParseReplicated(term));
  const Term& pid = term.items()[kRecordPid];
  if (!pid.IsTuple(2) || !pid.items()[0].IsAtom()) return UnexpectedTerm("quorum queue", term);
  out.raft_name = pid.items()[0].text();
  return out;
}

size_t SizeOf(const Term* number) {
  return number != nullptr && number->kind() == Kind::kInteger && number->integer() > 0
             ? static_cast<size_t>(number->integer())
             : 0;
}

// As in RabbitMQ, the policy overrides the argument {<<"x-initial-cluster-size">>, long, 1}.
size_t DeclaredSize(const Term& record) {
  const Term* definition = record.items()[kRecordPolicy].Find("definition");
  if (definition != nullptr)
    if (const size_t size = SizeOf(definition->FindBinary("initial-cluster-size")); size > 0) return size;
  for (const Term& argument : record.items()[kRecordArguments].items())
    if (argument.IsTuple(3) && argument.items()[0].text() == "x-initial-cluster-size")
      return SizeOf(&argument.items()[2]);
  return 0;
}

absl::StatusOr<ReplicatedQueue> ParseStream(const Term& term) {
  MAINSTAY_ASSIGN_OR_RETURN(ReplicatedQueue out, ParseReplicated(term));
  const Term* id = term.items().back().Find("name");
  if (id == nullptr) return UnexpectedTerm("stream", term);
  out.stream = true;
  out.stream_id = *id;
  out.record_leader = erlang::NodeOfPid(term.items()[kRecordPid]);
  out.declared_size = DeclaredSize(term);
  return out;
}

absl::StatusOr<std::vector<ReplicatedQueue>> ParseRecords(
    const Term& term, absl::StatusOr<ReplicatedQueue> (*parse)(const Term&)) {
  if (!term.IsList()) return UnexpectedTerm("list of queues", term);
  std::vector<ReplicatedQueue> out;
  for (const Term& record : term.items()) {
    MAINSTAY_ASSIGN_OR_RETURN(ReplicatedQueue q, parse(record));
    out.push_back(std::move(q));
  }
  std::sort(out.begin(), out.end(), [](const ReplicatedQueue& a, const ReplicatedQueue& b) {
    return std::tie(a.vhost, a.name) < std::tie(b.vhost, b.name);
  });
  return out;
}

// Raft name -> state, of one node; null: it did not answer.
using States = std::map<std::string, std::string>;

absl::StatusOr<std::optional<States>> ParseStates(const Term& answer) {
  if (!answer.IsTuple(2)) return UnexpectedTerm("answer of a node", answer);
  if (!answer.items()[0].IsAtom("ok"))
    return std::optional<States>();       // error, exit, throw: it is down or hangs
  const Term& value = answer.items()[1];  // {Node, #{RaftName => State}}
  if (!value.IsTuple(2) || value.items()[1].kind() != Kind::kMap)
    return UnexpectedTerm("states of replicas", value);
  States out;
  const std::vector<Term>& items = value.items()[1].items();
  for (size_t i = 0; i + 1 < items.size(); i += 2) {
    if (!items[i].IsAtom() || !items[i + 1].IsAtom())
      return UnexpectedTerm("state of a replica", items[i + 1]);
    out.emplace(items[i].text(), items[i + 1].text());
  }
  return std::optional<States>(std::move(out));
}

// A field of a replica's status, under one of the names that it has had.
absl::StatusOr<const Term*> FieldOfReplica(const Term& replica, std::initializer_list<const char*> names) {
  for (const char* name : names)
    if (const Term* found = replica.FindBinary(name); found != nullptr) return found;
  return absl::DataLossError(
      absl::StrCat("the status of a quorum queue's replica has no \"", *names.begin(),
                   "\", so this RabbitMQ version needs a newer Mainstay: ", replica.ToString()));
}

}  // namespace

absl::StatusOr<std::vector<ReplicatedQueue>> ParseQueueRecords(const Term& term) {
  return ParseRecords(term, ParseQuorumQueue);
}

absl::StatusOr<std::vector<ReplicatedQueue>> ParseStreamRecords(const Term& term) {
  return ParseRecords(term, ParseStream);
}

absl::Status AddReplicaStates(const std::vector<std::string>& nodes, const Term& answers,
                              std::vector<ReplicatedQueue>* queues) {
  if (!answers.IsList() || answers.items().size() != nodes.size())
    return UnexpectedTerm("answer per node", answers);
  std::map<std::string, std::optional<States>> states;
  for (size_t i = 0; i < nodes.size(); ++i) {
    MAINSTAY_ASSIGN_OR_RETURN(states[nodes[i]], ParseStates(answers.items()[i]));
  }
  for (ReplicatedQueue& q : *queues) {
    for (const std::string& member : q.members) {
      const auto node = states.find(member);
      if (node == states.end() || !node->second.has_value()) {
        q.unknown.push_back(member);
        continue;
      }
      const auto state = node->second->find(q.raft_name);
      if (state == node->second->end()) continue;  // no replica runs there
      q.online.push_back(member);
      if (state->second == "leader")
        q.leader = member;
      else if (state->second != "follower")
        q.not_following.push_back(member);
    }
  }
  return absl::OkStatus();
}

absl::Status AddStreamStates(const Term& answers, std::vector<ReplicatedQueue>* streams) {
  if (!answers.IsList() || answers.items().size() != streams->size())
    return UnexpectedTerm("answer per stream", answers);
  for (size_t i = 0; i < streams->size(); ++i) {
    ReplicatedQueue& q = (*streams)[i];
    const Term& answer = answers.items()[i];  // {ok, #{Node => {Pid | undefined, writer | replica}}}
    if (answer.IsTuple(2, "error") || answer.IsTuple(2, "timeout")) {
      q.unknown = q.members;
      continue;
    }
    if (!answer.IsTuple(2, "ok") || answer.items()[1].kind() != Kind::kMap)
      return UnexpectedTerm("members of a stream", answer);
    const std::vector<Term>& items = answer.items()[1].items();
    for (size_t k = 0; k + 1 < items.size(); k += 2) {
      const Term& state = items[k + 1];
      if (!items[k].IsAtom() || !state.IsTuple(2)) return UnexpectedTerm("replica of a stream", state);
      const std::string& node = items[k].text();
      // Skip a replica that is being deleted.
      if (std::find(q.members.begin(), q.members.end(), node) == q.members.end()) continue;
      if (erlang::NodeOfPid(state.items()[0]) != node) continue;  // undefined: it does not run
      q.online.push_back(node);
      if (state.items()[1].IsAtom("writer")) q.leader = node;
    }
    std::sort(q.online.begin(), q.online.end());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ParseOnlyOn(const std::string& node, const Term& records) {
  if (!records.IsList()) return UnexpectedTerm("list of queues", records);
  std::vector<std::string> out;
  for (const Term& record : records.items()) {
    MAINSTAY_RETURN_IF_ERROR(CheckRecord(record));
    const std::vector<Term>& fields = record.items();
    if (!fields[kRecordDurable].IsAtom("true") || fields[kRecordAutoDelete].IsAtom("true") ||
        !fields[kRecordOwner].IsAtom("none") || erlang::NodeOfPid(fields[kRecordPid]) != node)
      continue;
    const std::vector<Term>& mirrors = fields[kRecordCompleteMirrors].items();
    if (std::any_of(mirrors.begin(), mirrors.end(),
                    [&](const Term& pid) { return erlang::NodeOfPid(pid) != node; }))
      continue;
    const auto name = ParseQueueName(fields[kRecordName]);
    out.push_back(absl::StrCat("queue '", name->name, "' in vhost '", name->vhost, "'"));
  }
  std::sort(out.begin(), out.end());
  return out;
}

absl::StatusOr<std::vector<MemberChange>> ParseMemberChanges(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("list of queues", term);
  std::vector<MemberChange> out;
  for (const Term& item : term.items()) {
    // {QName, {ok, Size}} or {QName, {error, Size, Reason}}
    if (!item.IsTuple(2)) return UnexpectedTerm("queue", item);
    const auto name = ParseQueueName(item.items()[0]);
    const Term& result = item.items()[1];
    if (!name.has_value() || !(result.IsTuple(2, "ok") || result.IsTuple(3, "error")))
      return UnexpectedTerm("change of a queue", item);
    out.push_back({.vhost = name->vhost,
                   .queue = name->name,
                   .members = static_cast<int>(result.items()[1].integer()),
                   .error = result.IsTuple(2) ? "" : result.items()[2].ToString(200)});
  }
  return out;
}

absl::StatusOr<std::vector<ReplicaProgress>> ParseProgress(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("status of a quorum queue", term);
  std::vector<ReplicaProgress> out;
  for (const Term& replica : term.items()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Term* node, FieldOfReplica(replica, {"Node Name"}));
    MAINSTAY_ASSIGN_OR_RETURN(const Term* state, FieldOfReplica(replica, {"Raft State"}));
    // The field's name until 3.12, since 3.13, and (until 4.2) for a replica that does not answer.
    MAINSTAY_ASSIGN_OR_RETURN(const Term* last,
                              FieldOfReplica(replica, {"Log Index", "Last Log Index", "LastLog Index"}));
    MAINSTAY_ASSIGN_OR_RETURN(const Term* commit, FieldOfReplica(replica, {"Commit Index"}));
    if (!node->IsAtom()) return UnexpectedTerm("node of a replica", *node);
    ReplicaProgress& p = out.emplace_back();
    p.node = node->text();
    // A replica that does not run has empty texts in the place of its indices, or (3.13) its last ones.
    if (state->IsAtom("noproc") || last->kind() != Kind::kInteger || commit->kind() != Kind::kInteger)
      continue;
    p.running = true;
    p.leader = state->IsAtom("leader");
    if (const Term* membership = replica.FindBinary("Membership"))  // since 3.13
      p.votes = !membership->IsAtom("promotable") && !membership->IsAtom("non_voter");
    const Term* raft_term = replica.FindBinary("Term");
    p.blank = raft_term != nullptr && raft_term->kind() == Kind::kInteger && raft_term->integer() == 0;
    p.last = last->integer();
    p.commit = commit->integer();
  }
  return out;
}

absl::StatusOr<std::vector<ReplicaProgress>> ParseStreamProgress(const Term& term) {
  if (!term.IsList()) return UnexpectedTerm("status of a stream", term);
  std::vector<ReplicaProgress> out;
  for (const Term& replica : term.items()) {
    const Term* node = replica.Find("node");
    const Term* role = replica.Find("role");
    const Term* last = replica.Find("offset");
    const Term* commit = replica.Find("committed_offset");
    if (node == nullptr || !node->IsAtom() || role == nullptr || last == nullptr || commit == nullptr)
      return UnexpectedTerm("status of a stream's replica", replica);
    ReplicaProgress& p = out.emplace_back();
    p.node = node->text();
    // One that does not run has "undefined" there. An empty stream is at -1.
    if (last->kind() != Kind::kInteger || commit->kind() != Kind::kInteger) continue;
    p.running = true;
    p.leader = role->IsAtom("writer");
    p.last = last->integer();
    // A new writer has committed nothing yet, but everything written before it counts as committed.
    p.commit = std::max(commit->integer(), p.last);
  }
  return out;
}

}  // namespace mainstay::rabbitmq
