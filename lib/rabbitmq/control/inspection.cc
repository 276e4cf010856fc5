#include "lib/rabbitmq/control/inspection.h"

#include <algorithm>
#include <utility>

#include "lib/base/result.h"
#include "lib/rabbitmq/control/evaluate.h"
#include "lib/rabbitmq/control/parse.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

// One call instead of some twenty. Its functions are the same from 3.10 to 4.3:
// - rabbit_vhost_sup_sup:check/0 is `rabbitmq-diagnostics check_virtual_hosts`.
// - Ranch's limit is per connection supervisor (tcp_listener_sup.erl). From 3.11 on, connection_max is not
//   Ranch's, and counts for each AMQP listener (rabbit_reader.erl).
// - set_vm_memory_high_watermark and set_disk_free_limit leave the application's environment as configured.
// - rabbit_plugins:active/0 would read every plugin from the disk.
constexpr char kInspection[] =
    "Down = rabbit_vhost_sup_sup:check(),"
    "Serves = fun(N) ->"
    "  rpc:call(N, rabbit, is_running, [], 300) =:= true andalso"
    "  rpc:call(N, rabbit_maintenance, is_being_drained_local_read, [N], 300) =:= false andalso"
    "  rpc:call(N, rabbit_vhost_sup_sup, check, [], 300) =:= [] end,"
    "Listener = fun(Ref) ->"
    "  Ranch = case ranch:get_max_connections(Ref) of"
    "    infinity -> infinity;"
    "    Max -> Max * length(ranch_server:get_connections_sups(Ref)) end,"
    "  Amqp = case lists:nth(4, ranch_server:get_listener_start_args(Ref)) of"
    "    rabbit_connection_sup -> application:get_env(rabbit, connection_max, infinity);"
    "    _ -> infinity end,"
    "  {element(3, Ref), ranch:get_status(Ref), ranch_server:count_connections(Ref), min(Ranch, Amqp)} end,"
    "Needs = fun(App) ->"
    "  {ok, Apps} = application:get_key(App, applications),"
    "  case lists:member(rabbit, Apps) of true -> Apps; false -> [] end end,"
    "Total = vm_memory_monitor:get_total_memory(),"
    "Size = fun(Text) -> {ok, N} = rabbit_resource_monitor_misc:parse_information_unit(Text), N end,"
    "Bytes = fun({absolute, A}) -> Size(A); ({_, R}) -> round(R * Total); (A) -> Size(A) end,"
    "Memory = fun(R) when is_number(R) -> round(R * Total); (Other) -> Bytes(Other) end,"
    "{Down,"
    " Down =/= [] andalso rabbit_vhost:list_names() -- [Probe | Down] =/= [],"
    " Down =/= [] andalso lists:any(Serves, nodes()),"
    " [{V, L} || {V, _} <- rabbit_vhost_limit:list(),"
    "            {true, L} <- [rabbit_vhost_limit:is_over_connection_limit(V)]],"
    " [Listener(Ref) || {{acceptor, _, _} = Ref, _} <- ranch_server:get_listener_sups()],"
    " [{App, Needs(App)} || {App, _, _} <- application:which_applications()],"
    " {Memory(vm_memory_monitor:get_vm_memory_high_watermark()),"
    "  Memory(application:get_env(rabbit, vm_memory_high_watermark, 0))},"
    " {rabbit_disk_monitor:get_disk_free_limit(), Bytes(application:get_env(rabbit, disk_free_limit, 0))},"
    " erlang:system_info(port_count), erlang:system_info(port_limit),"
    " whereis(rabbit_stream_coordinator) =:= undefined andalso"
    "   lists:member(rabbit_stream_queue, lists:map(fun amqqueue:get_type/1, rabbit_amqqueue:list()))}.";

bool IsIntegerTerm(const Term& term) { return term.kind() == Term::Kind::kInteger; }

absl::Status ReadVhosts(const Term& down, const Term& full, Inspection* out) {
  if (!down.IsList()) return UnexpectedTerm("list of virtual hosts", down);
  for (const Term& vhost : down.items()) {
    if (vhost.kind() != Term::Kind::kBinary) return UnexpectedTerm("virtual host", vhost);
    out->vhosts_down.push_back(vhost.text());
  }
  std::sort(out->vhosts_down.begin(), out->vhosts_down.end());
  if (!full.IsList()) return UnexpectedTerm("list of connection limits", full);
  for (const Term& item : full.items()) {
    if (!item.IsTuple(2) || !IsIntegerTerm(item.items()[1])) return UnexpectedTerm("connection limit", item);
    out->vhosts_full[item.items()[0].Words()] = item.items()[1].integer();
  }
  return absl::OkStatus();
}

absl::Status ReadListeners(const Term& listeners, Inspection* out) {
  if (!listeners.IsList()) return UnexpectedTerm("list of listeners", listeners);
  for (const Term& item : listeners.items()) {
    if (!item.IsTuple(4)) return UnexpectedTerm("listener", item);
    const std::vector<Term>& f = item.items();
    if (!IsIntegerTerm(f[0]) || !(f[1].IsAtom("running") || f[1].IsAtom("suspended")) ||
        !IsIntegerTerm(f[2]) || !(IsIntegerTerm(f[3]) || f[3].IsAtom("infinity")))
      return UnexpectedTerm("listener", item);
    Inspection::Listener& listener = out->listeners.emplace_back();
    listener.port = f[0].integer();
    listener.suspended = f[1].IsAtom("suspended");
    listener.connections = f[2].integer();
    if (IsIntegerTerm(f[3])) listener.limit = f[3].integer();
  }
  return absl::OkStatus();
}

absl::Status ReadApplications(const Term& applications, Inspection* out) {
  if (!applications.IsList()) return UnexpectedTerm("list of applications", applications);
  for (const Term& item : applications.items()) {
    if (!item.IsTuple(2) || !item.items()[0].IsAtom()) return UnexpectedTerm("application", item);
    MAINSTAY_ASSIGN_OR_RETURN(out->applications[item.items()[0].text()], ParseNodes(item.items()[1]));
  }
  return absl::OkStatus();
}

absl::StatusOr<Inspection::Limit> ReadLimit(const Term& pair) {
  if (!pair.IsTuple(2) || !IsIntegerTerm(pair.items()[0]) || !IsIntegerTerm(pair.items()[1]))
    return UnexpectedTerm("two sizes", pair);
  return Inspection::Limit{.running = pair.items()[0].integer(), .configured = pair.items()[1].integer()};
}

}  // namespace

absl::StatusOr<Inspection> ParseInspection(const Term& term) {
  if (!term.IsTuple(11) || !IsIntegerTerm(term.items()[8]) || !IsIntegerTerm(term.items()[9]))
    return UnexpectedTerm("inspection", term);
  const std::vector<Term>& parts = term.items();
  Inspection out;
  MAINSTAY_RETURN_IF_ERROR(ReadVhosts(parts[0], parts[3], &out));
  MAINSTAY_ASSIGN_OR_RETURN(out.serves_other_vhosts, ParseBoolean(parts[1]));
  MAINSTAY_ASSIGN_OR_RETURN(out.peer_serves_all, ParseBoolean(parts[2]));
  MAINSTAY_RETURN_IF_ERROR(ReadListeners(parts[4], &out));
  MAINSTAY_RETURN_IF_ERROR(ReadApplications(parts[5], &out));
  MAINSTAY_ASSIGN_OR_RETURN(out.memory, ReadLimit(parts[6]));
  MAINSTAY_ASSIGN_OR_RETURN(out.disk, ReadLimit(parts[7]));
  out.ports = parts[8].integer();
  out.port_limit = parts[9].integer();
  MAINSTAY_ASSIGN_OR_RETURN(out.lacks_stream_coordinator, ParseBoolean(parts[10]));
  return out;
}

Inspector::Inspector(erlang::Caller* node, std::string probe_vhost)
    : query_(node, kInspection), probe_vhost_(std::move(probe_vhost)) {}

absl::StatusOr<Inspection> Inspector::Inspect() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, query_.Run("Probe", Term::Binary(probe_vhost_)));
  return ParseInspection(answer);
}

}  // namespace mainstay::rabbitmq
