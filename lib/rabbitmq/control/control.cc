#include "lib/rabbitmq/control/control.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/budget.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

constexpr char kActingUser[] = "mainstay";  // in the broker's events
constexpr int64_t kShortageMs = 500;

// A drain stops the queues' leaders, waits for their successors (from 4.2 on), and then stops the followers. If another
// member is down, no successor is elected. The drain then outlasts the call, and would stop the followers after a
// revive, so the revive ends it first. The call to the supervisor waits for a stop that the drain has already asked
// for. RabbitMQ's revive starts only followers, so the leaders on record are started here.
constexpr char kSetDraining[] = R"erlang(
case {Drain, whereis(mainstay_drain)} of
  {true, undefined} ->
    register(mainstay_drain, self()),
    try rabbit_maintenance:drain() after unregister(mainstay_drain) end;
  {true, _} -> ok;
  {false, Running} ->
    [begin Ended = monitor(process, Running), exit(Running, kill), receive {'DOWN', Ended, _, _, _} -> ok end end ||
     is_pid(Running)],
    {ok, Supervisor} = ra_system:lookup_name(quorum_queues, server_sup),
    supervisor:count_children(Supervisor),
    rabbit_quorum_queue:recover(<<>>, [Q || Q <- rabbit_amqqueue:list_local_quorum_queues(),
                                            {_, Leader} <- [amqqueue:get_pid(Q)], Leader =:= node()]),
    rabbit_maintenance:revive()
end.)erlang";

// The error for ForceBoot on Khepri; it names the rabbitmqctl command to use instead.
absl::Status NoForceBoot(const Traits& traits) {
  return absl::UnimplementedError(absl::StrCat(
      "RabbitMQ ", traits.major, ".", traits.minor,
      " keeps its metadata in Khepri: a node needs a majority of its peers to start. If the majority is "
      "permanently lost, run `rabbitmqctl force_standalone_khepri_boot` on a surviving node"));
}

}  // namespace

absl::StatusOr<Term> Control::Ask(const Budget& budget, const Function& function,
                                  std::vector<Term> arguments) {
  return caller_.Call(function.module, function.name, std::move(arguments), budget.left());
}

absl::StatusOr<std::vector<std::string>> Control::AskNodes(const Budget& budget, const Function& function,
                                                           std::vector<Term> arguments) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(budget, function, std::move(arguments)));
  return ParseNodes(answer);
}

absl::StatusOr<Traits> Control::AskTraits(const Budget& budget) {
  if (version_) return TraitsOf(*version_);
  MAINSTAY_ASSIGN_OR_RETURN(const Term text, Ask(budget, {"rabbit_misc", "version"}));
  MAINSTAY_ASSIGN_OR_RETURN(const Version version, ParseVersion(text.Words()));
  return TraitsOf(version);
}

absl::StatusOr<Check> Control::CheckHealth() {
  const Budget budget;
  Check out;
  MAINSTAY_ASSIGN_OR_RETURN(const Term boot, Ask(budget, {"rabbit_boot_state", "get"}));
  MAINSTAY_ASSIGN_OR_RETURN(out.boot, ParseBootState(boot));
  // The processes that track alarms and partitions do not exist until the node is ready.
  if (out.boot != BootState::kReady) return out;
  MAINSTAY_ASSIGN_OR_RETURN(const Term alarms, Ask(budget, {"rabbit_alarm", "get_alarms"}));
  MAINSTAY_ASSIGN_OR_RETURN(out.alarms, ParseAlarms(alarms));
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  if (!traits.partitions.exists()) return out;
  MAINSTAY_ASSIGN_OR_RETURN(out.partitions, AskNodes(budget, traits.partitions));
  return out;
}

absl::StatusOr<Version> Control::GetVersion() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term text, Ask(Budget(), {"rabbit_misc", "version"}));
  return ParseVersion(text.Words());
}

absl::StatusOr<BootState> Control::Boot() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term state, Ask(Budget(), {"rabbit_boot_state", "get"}));
  return ParseBootState(state);
}

absl::StatusOr<bool> Control::IsRunning() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(Budget(), {"rabbit", "is_running"}));
  return ParseBoolean(answer);
}

absl::StatusOr<Shortage> Control::ShortageOf(const Alarm& alarm) {
  const bool disk = alarm.resource == "disk";
  if (!disk && alarm.resource != "memory")
    return absl::InvalidArgumentError(absl::StrCat("an alarm of ", alarm.resource, " has no amount"));
  const Budget budget;
  const std::string node = alarm.node.empty() ? node_ : alarm.node;
  const auto ask = [&](const char* module, const char* function) -> absl::StatusOr<int64_t> {
    MAINSTAY_ASSIGN_OR_RETURN(const Term bytes,
                              Ask(budget, {"rpc", "call"},
                                  {Term::Atom(node), Term::Atom(module), Term::Atom(function), Term::List({}),
                                   Term::Integer(kShortageMs)}));
    if (bytes.kind() == Term::Kind::kInteger) return bytes.integer();
    return absl::UnavailableError(
        absl::StrCat(node, " did not report the alarm's amount: ", bytes.ToString()));
  };
  Shortage out{alarm.resource, alarm.node};
  const char* module = disk ? "rabbit_disk_monitor" : "vm_memory_monitor";
  MAINSTAY_ASSIGN_OR_RETURN(out.has, ask(module, disk ? "get_disk_free" : "get_process_memory"));
  MAINSTAY_ASSIGN_OR_RETURN(out.limit, ask(module, disk ? "get_disk_free_limit" : "get_memory_limit"));
  return out;
}

// Before 4.0, RabbitMQ reads its cluster files through file_handle_cache:with_handle. If that process starts
// during such a read, it crashes at the release of a handle that it never counted, and the boot fails.
absl::Status Control::CheckFilesReadable(const Budget& budget, const Traits& traits) {
  if (traits.major >= 4) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Term cache,
                            Ask(budget, {"erlang", "whereis"}, {Term::Atom("file_handle_cache")}));
  if (!cache.IsAtom("undefined")) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const Term boot, Ask(budget, {"rabbit_boot_state", "get"}));
  if (boot.IsAtom(ToString(BootState::kStopped))) return absl::OkStatus();
  return absl::UnavailableError("the broker's file handle cache is not running");
}

absl::StatusOr<ClusterMembers> Control::Members() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  MAINSTAY_RETURN_IF_ERROR(CheckFilesReadable(budget, traits));
  ClusterMembers out;
  MAINSTAY_ASSIGN_OR_RETURN(out.all, AskNodes(budget, traits.members));
  MAINSTAY_ASSIGN_OR_RETURN(out.running, AskNodes(budget, traits.running_members));
  out.disc = out.all;
  if (!traits.disc_members.exists()) return out;
  MAINSTAY_ASSIGN_OR_RETURN(out.disc, AskNodes(budget, traits.disc_members, {Term::Atom("disc")}));
  return out;
}

absl::StatusOr<std::vector<std::string>> Control::ConnectedNodes() {
  return AskNodes(Budget(), {"erlang", "nodes"});
}

// persistent_cluster_id writes a new id if it finds none. A node whose Khepri has crashed finds nothing at all,
// so only one that still has virtual hosts may do that.
absl::StatusOr<std::string> Control::ClusterId() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(Term id, Ask(budget, {"rabbit_runtime_parameters", "value_global"},
                                         {Term::Atom("internal_cluster_id")}));
  if (id.IsAtom("not_found")) {
    MAINSTAY_ASSIGN_OR_RETURN(const Term vhosts, Ask(budget, {"rabbit_vhost", "list_names"}));
    if (vhosts.items().empty())
      return absl::UnavailableError("the metadata store has neither a cluster id nor a virtual host");
    MAINSTAY_ASSIGN_OR_RETURN(id, Ask(budget, {"rabbit_nodes", "persistent_cluster_id"}));
  }
  if (id.Words().empty()) return absl::DataLossError(absl::StrCat("no cluster id: ", id.ToString()));
  return id.Words();
}

absl::StatusOr<bool> Control::OnKhepri(const Budget& budget, const Traits& traits) {
  if (traits.store != MetadataStore::kEither) return traits.store == MetadataStore::kKhepri;
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(budget, {"rabbit_khepri", "is_enabled"}));
  return ParseBoolean(answer);
}

absl::StatusOr<bool> Control::OnKhepri() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  return OnKhepri(budget, traits);
}

absl::StatusOr<std::vector<std::string>> Control::NodesAtShutdown() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  MAINSTAY_ASSIGN_OR_RETURN(const bool khepri, OnKhepri(budget, traits));
  if (khepri || !traits.cluster_status.exists())
    return absl::UnimplementedError(absl::StrCat(
        "RabbitMQ ", traits.major, ".", traits.minor,
        " with Khepri does not record which nodes ran at shutdown: the start order does not matter"));
  MAINSTAY_RETURN_IF_ERROR(CheckFilesReadable(budget, traits));
  MAINSTAY_ASSIGN_OR_RETURN(const Term files, Ask(budget, traits.cluster_status));
  MAINSTAY_ASSIGN_OR_RETURN(ClusterFiles parsed, ParseClusterFiles(files));
  return std::move(parsed.running_at_shutdown);
}

absl::StatusOr<bool> Control::IsDraining(const Budget& budget) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term answer,
      Ask(budget, {"rabbit_maintenance", "is_being_drained_local_read"}, {Term::Atom(node_)}));
  return ParseBoolean(answer);
}

absl::StatusOr<bool> Control::Draining() { return IsDraining(Budget()); }

absl::StatusOr<bool> Control::ListenersSuspended() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Term listeners, Ask(budget, {"ranch_server", "get_listener_sups"}));
  for (const Term& listener : listeners.items()) {
    if (!listener.IsTuple(2)) continue;  // {Ref, Pid}
    MAINSTAY_ASSIGN_OR_RETURN(const Term status, Ask(budget, {"ranch", "get_status"}, {listener.items()[0]}));
    if (status.IsAtom("suspended")) return true;
  }
  return false;
}

// Drain has been seen to report an error although it was done: the node's drain flag decides.
absl::Status Control::SetDraining(bool drain) {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Term forms, ParseExpression(&caller_, kSetDraining, budget.left()));
  const auto answer = Evaluate(&caller_, forms, "Drain", Term::Boolean(drain), budget.left());
  const absl::Status done = answer.ok() ? ParseDone(*answer) : answer.status();
  if (done.ok() || absl::IsDeadlineExceeded(done) || absl::IsUnknown(done) || absl::IsUnavailable(done))
    return done;
  const auto draining = IsDraining(budget);
  return draining.ok() && *draining == drain ? absl::OkStatus() : done;
}

absl::Status Control::Drain() { return In(SetDraining(true), "draining"); }
absl::Status Control::Revive() { return In(SetDraining(false), "reviving"); }

absl::Status Control::StopApp() {
  // The node finishes stopping even after our call times out.
  const auto answer = Ask(Budget(), {"rabbit", "stop"});
  if (absl::IsDeadlineExceeded(answer.status())) return absl::OkStatus();
  return In(answer.ok() ? ParseDone(*answer) : answer.status(), "stopping RabbitMQ");
}

absl::Status Control::Rebalance() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(Budget(), {"rabbit_amqqueue", "rebalance"},
                                {Term::Atom("all"), Term::String(".*"), Term::String(".*")}));
  const absl::Status done = ParseDone(answer);
  if (absl::StrContains(done.message(), "rebalance_in_progress"))
    return absl::AbortedError("a rebalance is under way; try again when it is over");
  return In(done, "rebalancing");
}

absl::Status Control::ForceBoot() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  if (!traits.force_boot.exists()) return NoForceBoot(traits);
  MAINSTAY_ASSIGN_OR_RETURN(const bool khepri, OnKhepri(budget, traits));
  if (khepri) return NoForceBoot(traits);
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask(budget, traits.force_boot));
  return In(ParseDone(answer), "forcing the next boot");
}

absl::Status Control::StandAlone() {
  const Budget budget;
  MAINSTAY_ASSIGN_OR_RETURN(const Traits traits, AskTraits(budget));
  MAINSTAY_ASSIGN_OR_RETURN(const bool khepri, OnKhepri(budget, traits));
  if (!khepri)
    return absl::FailedPreconditionError("the node does not use Khepri: force its next boot instead");
  // What `rabbitmqctl force_standalone_khepri_boot` calls.
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask(budget, {"rabbit_khepri", "force_shrink_member_to_current_member"}));
  return In(ParseDone(answer), "forcing a standalone boot");
}

absl::Status Control::SetIdentity(const std::string& id, const std::string& name) {
  const Budget budget;
  for (const auto& [key, value] : {std::make_pair("internal_cluster_id", id), {"cluster_name", name}}) {
    MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                              Ask(budget, {"rabbit_runtime_parameters", "set_global"},
                                  {Term::Atom(key), Term::Binary(value), Term::Binary(kActingUser)}));
    MAINSTAY_RETURN_IF_ERROR(In(ParseDone(answer), absl::StrCat("setting ", key)));
  }
  return absl::OkStatus();
}

}  // namespace mainstay::rabbitmq
