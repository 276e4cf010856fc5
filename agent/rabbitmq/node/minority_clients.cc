#include "agent/rabbitmq/node/minority_clients.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "lib/base/log.h"

namespace mainstay::agent {
namespace {

// Before the first round, so that a link that reconnects costs no client its connection; and between rounds, because
// the listeners stay open and clients may return.
constexpr Duration kInterval = std::chrono::seconds(3);

// The broker logs each connection that it closes, with the reason.
// - Each channel is asked by a process of its own, because one that waits for a queue does not answer. Its operation
//   has a timeout, and a later round asks again. A channel may also end meanwhile.
// - Only network connections are closed, because those of plugins crash on that call. Each is closed once, or its
//   socket would end before the client has read the reason. The agent's own one, for the audit, stays.
// - Before 4.3, pause_minority makes a channel withhold the confirms of classic queues too (pause_partition_guard).
// - list_queue_states leaves pending confirms unsent until the channel's next message, so info always follows it.
// - A queue's replicas are a list, or from 4.3 on a map.
constexpr char kCloseStrandedClients[] = R"erlang(
Network = maps:from_list([{C, atomics:new(1, [])} || C <- rabbit_networking:local_connections()]),
Most = fun(Nodes) -> length(Nodes -- [node() | nodes()]) * 2 < length(Nodes) end,
Stranded = fun(Name) -> case [amqqueue:get_type_state(Q) || {ok, Q} <- [rabbit_amqqueue:lookup(Name)]] of
  [#{nodes := Nodes}] when is_map(Nodes) -> not Most(maps:keys(Nodes));
  [#{nodes := Nodes}] -> not Most(Nodes);
  _ -> false end end,
Own = fun([{_, Properties}]) -> case lists:keyfind(<<"connection_name">>, 1, Properties) of
  {_, _, <<"mainstay-audit@", _/binary>>} -> true;
  _ -> false end end,
Paused = fun(Channel) -> [] =/= [yes || {dictionary, Items} <- [process_info(Channel, dictionary)],
  {pause_partition_guard, {minority_mode, _, pausing}} <- Items] end,
Close = fun(Channel) ->
  Queues = rabbit_channel:list_queue_states(Channel),
  [rabbit_reader:shutdown(C, Why) || {connection, C} <- rabbit_channel:info(Channel, [connection]),
   is_map_key(C, Network), lists:any(Stranded, Queues) orelse Paused(Channel),
   atomics:add_get(map_get(C, Network), 1, 1) =:= 1, not Own(rabbit_reader:info(C, [client_properties]))] end,
[spawn(fun() -> try Close(Channel) catch exit:_ -> []; throw:timeout -> [] end end) ||
 Channel <- rabbit_channel:list_local()],
ok.)erlang";

// A channel sends the confirms that it has withheld only when it gets its next message, and none comes from a
// publisher that waits for them.
constexpr char kWakeChannels[] = R"erlang(
[spawn(fun() -> try rabbit_channel:info(Channel, Items) catch exit:_ -> []; throw:timeout -> [] end end) ||
 Channel <- rabbit_channel:list_local()],
ok.)erlang";

constexpr char kReason[] = "this node is cut off from the majority of its cluster; connect to another";

}  // namespace

MinorityClients::MinorityClients(erlang::Caller* node, std::string name)
    : close_(node, kCloseStrandedClients), wake_(node, kWakeChannels), name_(std::move(name)) {}

void MinorityClients::Reset() {
  close_.Reset();
  wake_.Reset();
  due_ = MonoTime::Never();
}

absl::Status MinorityClients::Poll(const std::vector<std::string>& connected, MonoTime now) {
  const auto missing = std::ranges::count_if(members_, [&](const std::string& member) {
    return member != name_ && !std::ranges::contains(connected, member);
  });
  if (missing > 0 && missing * 2 >= std::ssize(members_)) {
    wake_due_ = true;
  } else if (wake_due_) {
    due_ = MonoTime::Never();
    const absl::Status woken = wake_.Run("Items", erlang::Term::List({erlang::Term::Atom("pid")})).status();
    wake_due_ = !woken.ok();
    return woken;
  }
  // Between equal halves no node could serve these clients.
  if (missing * 2 <= std::ssize(members_)) {
    due_ = MonoTime::Never();
    return absl::OkStatus();
  }
  if (due_.is_never()) {
    Log(LogLevel::kWarn, "rabbitmq",
        "the node sees no majority: if that lasts, the clients that it cannot serve are disconnected");
    due_ = now + kInterval;
  }
  if (now < due_) return absl::OkStatus();
  due_ = now + kInterval;
  return close_.Run("Why", erlang::Term::Binary(kReason)).status();
}

}  // namespace mainstay::agent
