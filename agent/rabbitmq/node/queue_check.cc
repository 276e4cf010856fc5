#include "agent/rabbitmq/node/queue_check.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/probe/inspection_notes.h"

namespace mainstay::agent {
namespace {

constexpr int64_t kQueueTimeoutMs = 10'000;

// A round runs in a named process of the broker, so it delays no poll and at most one runs at a time. It samples
// 200 queues, those of the last result first, and 20 consumers of each.
// - A classic queue answers `info` before all other work.
// - Only channels are asked, because the sessions of other protocols crash on an unknown call.
// - Deliveries are counted only with fine statistics. Without a prefetch count, a quorum queue uses 2000.
// - A queue that vanishes or changes its leader meanwhile exits, which is no finding.
constexpr char kCheckQueues[] =
    "Last = persistent_term:get(mainstay_queue_test, []),"
    "Name = fun(Q) -> {resource, V, queue, N} = amqqueue:get_name(Q), {V, N} end,"
    "Mail = fun(Pid) when is_pid(Pid) -> lists:member(process_info(Pid, message_queue_len),"
    "                                                 [undefined, {message_queue_len, 0}]) =:= false;"
    "          (_) -> false end,"
    "Backlog = fun(Q) -> lists:any(fun(Row) -> element(2, Row) > 0 end,"
    "                              ets:lookup(queue_coarse_metrics, amqqueue:get_name(Q))) end,"
    "Suspect = fun(Q) -> case {amqqueue:get_type(Q), amqqueue:get_pid(Q)} of"
    "  {rabbit_classic_queue, Pid} when node(Pid) =:= node() -> Mail(Pid);"
    "  {rabbit_quorum_queue, {Id, Node}} when Node =:= node() -> Mail(whereis(Id)) orelse Backlog(Q);"
    "  _ -> false end end,"
    "HasRoom = fun(Ch, Prefetch) ->"
    "  rpc:call(node(Ch), proc_lib, translate_initial_call, [Ch], 1000) =:= {rabbit_channel, init, 1} andalso"
    "  rpc:call(node(Ch), application, get_env, [rabbit, collect_statistics], 1000) =:= {ok, fine} andalso"
    "  case rpc:call(node(Ch), rabbit_channel, info, [Ch, [messages_unacknowledged, acks_uncommitted]], "
    "1000) of"
    "    [{_, Held}, {_, InTx}] -> Held + InTx < case Prefetch of 0 -> 2000; _ -> Prefetch end;"
    "    _ -> false end end,"
    "Waiting = fun(Q) ->"
    "  [{Ch, Tag, Counts} || Backlog(Q), Consumer <- lists:sublist(rabbit_amqqueue:consumers(Q), 20),"
    "     [Ch, Tag, _, Prefetch, _, Status | _] <- [tuple_to_list(Consumer)], is_integer(Prefetch),"
    "     lists:member(Status, [up, single_active, suspected_down]), HasRoom(Ch, Prefetch),"
    "     Counts <- [rpc:call(node(Ch), ets, lookup, [channel_queue_metrics, {Ch, amqqueue:get_name(Q)}], "
    "1000)],"
    "     is_list(Counts)] end,"
    "Stalls = fun(Q) ->"
    "  Before = Waiting(Q),"
    "  Before =/= [] andalso timer:sleep(Timeout) =:= ok andalso Before -- Waiting(Q) =/= Before end,"
    "Judge = fun(Q) -> case amqqueue:get_pid(Q) of"
    "  {_, _} = Leader -> case ra_server_proc:ping(Leader, Timeout) of"
    "    timeout -> hung;"
    "    {pong, leader} -> Stalls(Q) andalso stalled;"
    "    _ -> false end;"
    "  Pid -> try gen_server2:call(Pid, {info, [name]}, Timeout), false catch exit:{timeout, _} -> hung end "
    "end end,"
    "Guarded = fun(Q) -> try Judge(Q) catch exit:_ -> false; error:Error -> {error, Error} end end,"
    "Round = fun() ->"
    "  Known = [N || is_list(Last), {_, N} <- Last],"
    "  Drawn = lists:sort([{not lists:member(Name(Q), Known), rand:uniform(), Q}"
    "                      || Q <- rabbit_amqqueue:list(), Suspect(Q)]),"
    "  Tests = [{Name(Q), spawn_monitor(fun() -> exit(Guarded(Q)) end)} || {_, _, Q} <- "
    "lists:sublist(Drawn, 200)],"
    "  lists:sort([{Found, N} || {N, {_, Ref}} <- Tests, Found <- [receive {'DOWN', Ref, _, _, Why} -> Why "
    "end],"
    "                            Found =/= false]) end,"
    "whereis(mainstay_queue_test) =:= undefined andalso spawn(fun() ->"
    "  register(mainstay_queue_test, self()),"
    "  persistent_term:put(mainstay_queue_test, try Round() catch _:Error -> {error, Error} end) end),"
    "Last.";

}  // namespace

QueueCheck::QueueCheck(erlang::Caller* node) : query_(node, kCheckQueues) {}

absl::StatusOr<std::vector<std::string>> QueueCheck::Run() {
  MAINSTAY_ASSIGN_OR_RETURN(const erlang::Term found,
                            query_.Run("Timeout", erlang::Term::Integer(kQueueTimeoutMs)));
  if (!found.IsList()) return rabbitmq::UnexpectedTerm("list of stuck queues", found);
  std::vector<std::string> hung, stalled, out;
  for (const erlang::Term& item : found.items()) {
    if (!item.IsTuple(2) || !item.items()[1].IsTuple(2)) return rabbitmq::UnexpectedTerm("stuck queue", item);
    if (!item.items()[0].IsAtom()) return rabbitmq::UnexpectedTerm("state of a queue", item.items()[0]);
    const std::vector<erlang::Term>& name = item.items()[1].items();
    (item.items()[0].IsAtom("hung") ? hung : stalled)
        .push_back(absl::StrCat("'", name[1].Words(), "' in vhost '", name[0].Words(), "'"));
  }
  if (!hung.empty())
    out.push_back(absl::StrCat("queues on this node do not answer (", hung.size(),
                               "), so their clients wait; the agent's log names them. Check the volume, and "
                               "restart the broker"));
  if (!stalled.empty())
    out.push_back(absl::StrCat("quorum queues have messages, but deliver none to a consumer that waits (",
                               stalled.size(),
                               "); the agent's log names them. Close their consumers' connections"));
  const std::string hung_names = rabbitmq::Names(hung), stalled_names = rabbitmq::Names(stalled);
  if (const std::string before = std::exchange(logged_, hung_names + ";" + stalled_names);
      before != logged_ && !out.empty())
    Log(LogLevel::kWarn, "rabbitmq", "queues are stuck", {{"hung", hung_names}, {"stalled", stalled_names}});
  return out;
}

}  // namespace mainstay::agent
