#include "agent/rabbitmq/node/queue_check.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/probe/inspection_notes.h"

namespace mainstay::agent {
namespace {

constexpr int64_t kTimeoutMs = 10'000;

// A round runs in a named process of the broker, so it delays no poll and at most one runs at a time. It samples
// 200 queues, those of the last result first, and 20 consumers of each.
// - A classic queue answers `info` before all other work.
// - Only channels are asked, because the sessions of other protocols crash on an unknown call.
// - Deliveries are counted only with fine statistics. Without a prefetch count, a quorum queue uses 2000.
// - Some consumers rightly get nothing below their prefetch count: one with link credit (AMQP 1.0 before 4.0), one
//   whose transaction has rejected a message, and a single active one that must finish before it is replaced.
// - A queue that vanishes or changes its leader meanwhile exits, which is no finding.
constexpr char kCheckQueues[] = R"erlang(
Last = persistent_term:get(mainstay_queue_test, []),
Name = fun(Q) -> {resource, V, queue, N} = amqqueue:get_name(Q), {V, N} end,
HasMail = fun(Pid) ->
  is_pid(Pid) andalso
  not lists:member(process_info(Pid, message_queue_len), [undefined, {message_queue_len, 0}]) end,
HasReady = fun(Q) ->
  lists:any(fun(Row) -> element(2, Row) > 0 end, ets:lookup(queue_coarse_metrics, amqqueue:get_name(Q))) end,
Suspect = fun(Q) -> case {amqqueue:get_type(Q), amqqueue:get_pid(Q)} of
  {rabbit_classic_queue, Pid} when node(Pid) =:= node() -> HasMail(Pid);
  {rabbit_quorum_queue, {Id, Node}} when Node =:= node() -> HasMail(whereis(Id)) orelse HasReady(Q);
  _ -> false end end,
At = fun(Ch, M, F, A) -> rpc:call(node(Ch), M, F, A, 1000) end,
Limit = fun(single_active, _) -> 1; (_, 0) -> 2000; (_, Prefetch) -> Prefetch end,
Waiting = fun(Q) ->
  [{Ch, Tag, Counts} || HasReady(Q), Consumer <- lists:sublist(rabbit_amqqueue:consumers(Q), 20),
     [Ch, Tag, _, Prefetch, _, Status, Args | _] <- [tuple_to_list(Consumer)], is_integer(Prefetch),
     lists:member(Status, [up, single_active, suspected_down]), not lists:keymember(<<"x-credit">>, 1, Args),
     At(Ch, proc_lib, translate_initial_call, [Ch]) =:= {rabbit_channel, init, 1},
     At(Ch, application, get_env, [rabbit, collect_statistics]) =:= {ok, fine},
     [{_, Held}, {_, false}] <- [At(Ch, rabbit_channel, info, [Ch, [messages_unacknowledged, transactional]])],
     Held < Limit(Status, Prefetch),
     Counts <- [At(Ch, ets, lookup, [channel_queue_metrics, {Ch, amqqueue:get_name(Q)}])], is_list(Counts)] end,
Stalls = fun(Q) ->
  Before = Waiting(Q),
  Before =/= [] andalso timer:sleep(Timeout) =:= ok andalso Before -- Waiting(Q) =/= Before end,
Judge = fun(Q) -> case amqqueue:get_pid(Q) of
  {_, _} = Leader -> case ra_server_proc:ping(Leader, Timeout) of
    timeout -> hung;
    {pong, leader} -> Stalls(Q) andalso stalled;
    _ -> false end;
  Pid -> try gen_server2:call(Pid, {info, [name]}, Timeout), false catch exit:{timeout, _} -> hung end end end,
Test = fun(Q) -> exit(try Judge(Q) catch exit:_ -> false; error:Error -> {error, Error} end) end,
Round = fun() ->
  Known = [N || is_list(Last), {_, N} <- Last],
  Drawn = [{not lists:member(Name(Q), Known), rand:uniform(), Q} || Q <- rabbit_amqqueue:list(), Suspect(Q)],
  Tests = [{Name(Q), spawn_monitor(fun() -> Test(Q) end)} || {_, _, Q} <- lists:sublist(lists:sort(Drawn), 200)],
  lists:sort([{Found, N} || {N, {_, Ref}} <- Tests,
                            Found <- [receive {'DOWN', Ref, _, _, Why} -> Why end], Found =/= false]) end,
whereis(mainstay_queue_test) =:= undefined andalso spawn(fun() ->
  register(mainstay_queue_test, self()),
  persistent_term:put(mainstay_queue_test, try Round() catch _:Error -> {error, Error} end) end),
Last.)erlang";

}  // namespace

QueueCheck::QueueCheck(erlang::Caller* node) : query_(node, kCheckQueues) {}

absl::StatusOr<std::vector<std::string>> QueueCheck::Run() {
  MAINSTAY_ASSIGN_OR_RETURN(const erlang::Term found,
                            query_.Run("Timeout", erlang::Term::Integer(kTimeoutMs)));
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
    out.push_back(
        absl::StrCat("queues on this node do not answer (", hung.size(),
                     "), so their clients wait; the agent's log names them. Check the volume, and "
                     "restart the broker unless its log shows that they are recovering or synchronizing"));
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
