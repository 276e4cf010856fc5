// Derives a RabbitMQ node's state (running, blocked by an alarm, paused, hung, ...) and the answers of its
// liveness, readiness and startup probes from the agent's facts. Pure.
//
//   NodeHealth j = EvaluateHealth(facts);
//   j.state == NodeState::kBlocked; j.ready.ok == true; j.sentence == "blocked: low on memory on rabbit@b"
//
// The reasoning (docs/RABBITMQ.md): liveness checks only that the process exists and its Erlang VM answers,
// because anything stricter kills healthy brokers. An alarm must not fail readiness, or the consumers that
// could clear it are cut off. A node that waits for peers counts as started,
// because a restart would not help.
//
// Facts may be absent. An unknown fact never counts against the node, and the sentence says what is missing.
#ifndef MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_STATE_H_
#define MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_STATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/rabbitmq/amqp/text/probe_status.h"
#include "lib/rabbitmq/control/boot_state.h"
#include "lib/rabbitmq/control/inspection.h"

namespace mainstay::rabbitmq {

// The bytes behind an alarm: free disk and its minimum, or used memory and its maximum.
struct ResourceAlarm {
  bool disk = false;
  std::string node;
  int64_t has = 0, limit = 0;
};

struct Facts {
  MonoTime now;
  std::optional<bool> process;  // the shim: beam.smp runs
  MonoTime started;             // when the shim started it

  // Erlang distribution calls: the time of the last answer, how long the agent has polled in vain since (time
  // in which the agent was frozen does not count), and the number of consecutive failures.
  MonoTime answered;
  Duration silence{};
  int failed_tries = 0;
  std::string call_error;  // of the last failure
  bool cookie_refused = false;

  // The node's last answers, as of `answered`.
  std::optional<BootState> boot;
  std::optional<bool> running;                          // rabbit:is_running()
  std::optional<bool> draining;                         // rabbit_maintenance: no listener, no client
  std::vector<std::string> alarms_memory;               // nodes of the cluster that lack memory
  std::vector<std::string> alarms_disk;                 // ... disk
  std::vector<ResourceAlarm> shortages;                 // amounts, for the nodes that report them
  std::optional<std::vector<std::string>> partitions;   // that this node remembers
  std::optional<std::vector<std::string>> unreachable;  // members that it does not see
  std::optional<bool> minority;                         // it sees no majority of its members
  bool khepri = false;                                  // nothing can be declared without a majority
  std::vector<std::string> awaited;                     // members whose tables it waits for
  std::string doing;      // the agent's current activity, such as "joining rabbit@a"
  bool blank = false;     // it has no data and waits for its cluster, so it is not started
  std::string taken_out;  // why it is out of service, such as being the smaller of two clusters
  std::string loading;    // work that must finish before it is ready, such as importing definitions

  std::string ended;  // why its last start failed

  bool alarm_files = false;              // this node lacks file descriptors
  std::optional<Inspection> inspection;  // absent unless it is ready and not drained
  std::vector<std::string> plugins;      // that the next start enables
  std::string probe_vhost;
  std::vector<std::string> problems;  // more warnings, as they are shown

  std::optional<bool> listening;  // the AMQP port is open; absent: use the probe's result
  amqp::ProbeStatus amqp;
};

enum class NodeState : uint8_t {
  kUnknown,
  kDead,  // no process
  kStarting,
  kWaiting,  // for peers; continues when they return
  kRunning,
  kBlocked,   // running, takes no publishes: an alarm of memory or disk somewhere in the cluster
  kDraining,  // in maintenance: serves nobody, moves its leaders away
  kPaused,    // no majority: no clients (Mnesia) or no declarations (Khepri) until one is back
  kStopped,   // the virtual machine runs, RabbitMQ in it does not
  kFailing,   // reports that it runs, but the end-to-end probe fails
  kHung,      // the process exists but does not answer
};
const char* ToString(NodeState state);  // "waiting"
inline constexpr NodeState kNodeStates[] = {NodeState::kUnknown,  NodeState::kDead,    NodeState::kStarting,
                                            NodeState::kWaiting,  NodeState::kRunning, NodeState::kBlocked,
                                            NodeState::kDraining, NodeState::kPaused,  NodeState::kStopped,
                                            NodeState::kFailing,  NodeState::kHung};

struct Limits {
  Duration hung_after = std::chrono::seconds(15);  // of silence while polling
  int hung_tries = 3;
  Duration boot_patience = std::chrono::minutes(2);   // until a start without any answer is called hung
  Duration failing_after = std::chrono::seconds(10);  // of failing end-to-end probes
};

struct Answer {
  bool ok = false;
  std::string why;  // a one-line reason, also when ok
};

struct NodeHealth {
  NodeState state = NodeState::kUnknown;
  std::string sentence;
  std::vector<std::string> notes;  // warnings: partitions, a refused probe login, ...
  Answer live, ready, started;
};

NodeHealth EvaluateHealth(const Facts& facts, const Limits& limits = Limits());
// For /readyz?verbose and its like: the sentence and the notes, a line each.
std::string Verbose(const NodeHealth& health);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_STATE_H_
