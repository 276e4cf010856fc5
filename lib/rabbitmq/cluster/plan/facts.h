// The input of RabbitMQ's maintenance planner: what each agent reports about its broker and disk, and what
// the leader's broker reports about quorum queues and streams.
//
// Use: the leader asks all members for a MemberFacts (EncodeFacts makes the text that crosses the wire), puts
// them into a View, and asks Plan (plan.h) for the next step. Errors: DecodeFacts is strict and bounded:
// kInvalidArgument with the field, the value and what was expected.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_FACTS_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_FACTS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::rabbitmq::cluster {

inline constexpr size_t kMaxMembers = 16;
inline constexpr size_t kMaxFactsBytes = 64 * 1024;
// With fewer members, stopping any of them costs the queues (since 4.0 also the metadata) their quorum, so
// there is no point in waiting for a safe moment.
inline constexpr size_t kFewestForQuorum = 3;

// The broker as its own agent sees it.
enum class Broker : uint8_t {
  kUnknown,   // it does not answer
  kStopped,   // no process
  kStarting,  // a process: it boots, or waits for its peers
  kPaused,    // a process in which RabbitMQ is stopped (cut off from the majority; stop_app)
  kReady,
};
const char* ToString(Broker broker);

// How the data on a disk were created; the agent records this before the broker's first start.
enum class DataOrigin : uint8_t { kNo, kBootstrap, kJoin };

// What a member asks the leader to approve, one request at a time. Only the audit log records who asked.
enum class RestartKind : uint8_t {
  kRestart,
  kDrain,         // no clients or queue leaders, until cancelled or the broker exits
  kReinitialize,  // throw its data away and join as a new member
};
inline constexpr std::array<const char*, 3> kRestartKindNames = {"restart", "drain", "anew"};

struct MemberFacts {
  std::string name;    // the member's: its pod's
  std::string node;    // "rabbit@host"
  bool heard = false;  // its agent answered lately; false: nothing below means anything
  bool named = true;   // in the leader's configuration; false: only in the plan, not polled

  // ---- its disk ----
  std::string disk;                    // id assigned by the agent; changes when the disk is replaced or wiped
  bool blank = false;                  // no data, and no bootstrap or join was started
  DataOrigin begun = DataOrigin::kNo;  // kNo: blank, or the data predate Mainstay
  std::string marker;  // id of the cluster that these data were seen to belong to; "": never confirmed
  std::vector<std::string>
      at_shutdown;  // nodes that ran when this one stopped (its own included); none known

  // ---- its broker ----
  Broker broker = Broker::kUnknown;
  std::string start;                    // id of this run of the process; "": not running
  std::string cluster_id;               // kReady only
  std::vector<std::string> nodes;       // members of the cluster as it sees them, kReady only; sorted
  std::vector<std::string> running;     // those of them that it sees run
  std::vector<std::string> partitions;  // nodes it was cut off from, until it is restarted
  bool draining = false;
  size_t leads = 0;  // quorum queues that it still leads, while it is drained for a request
  bool alarm = false;
  // `khepri`: the metadata are in Khepri, which needs a majority for writes. `minority`: it sees no majority.
  bool khepri = false;
  bool minority = false;
  bool cookie_unsettled = false;  // its next start would not have the Erlang cookie of the others
  bool tls = false;               // of Erlang distribution, in this run or the last
  // Why it could not start with TLS; "": it could. Absent: an older agent, which cannot switch either.
  std::optional<std::string> tls_obstacle;

  // ---- its request ----
  // The id of its pending request to go down (preStop, restart, node drain, reinit); "": none. A token is
  // valid only for the request that it was granted for.
  std::string request_id;
  RestartKind restart_kind = RestartKind::kRestart;
  bool accept_loss = false;  // kReinitialize may lose queues that only this member has
  bool wants(RestartKind kind) const { return !request_id.empty() && restart_kind == kind; }
  // The id of a removal that an admin cancelled on this member.
  std::string declined;
  bool critical_known = false;
  std::vector<std::string> critical;  // queues that lose their quorum when it stops

  // The nonce of the last ClusterPlan::bootstrap that its agent saw; it acts on no earlier one.
  std::string seen_bootstrap;

  bool ready() const { return heard && broker == Broker::kReady; }
  bool sees_majority() const { return ready() && running.size() * 2 > nodes.size(); }
  friend bool operator==(const MemberFacts&, const MemberFacts&) = default;
};

// The wire format between agents. It omits `heard`, `named` and `leads`.
std::string EncodeFacts(const MemberFacts& facts);
absl::StatusOr<MemberFacts> DecodeFacts(absl::string_view text);

// A quorum queue or stream as the leader's own broker sees it.
struct QueueFacts {
  std::string vhost;
  std::string name;
  bool stream = false;
  size_t declared_size = 0;          // replica count declared for a stream; 0: none
  std::vector<std::string> members;  // nodes
  std::vector<std::string> online;   // those of them where a replica runs
  std::vector<std::string> behind;   // those of them that lack what was committed a while ago, or may
  std::string leader;                // "": none
  std::string unclear;               // why it is not known what `behind` lacks; "": it is
  bool just_declared = false;        // `behind` is only a presumption, although its replicas began together
  std::vector<std::string> non_voters;  // those of `online` that ignore elections
};

// Unreplicated (classic) queues that would be lost if this member were removed.
struct OnlyCopies {
  std::string node;
  std::vector<std::string> queues;  // "queue 'orders' in vhost '/'"
  std::string problem;              // why the query failed; "": it succeeded
};

// An admin's request to the leader; `confirm` guards irreversible ones.
struct Request {
  // kRemove also works for a member that is lost.
  enum class Kind : uint8_t {
    kRemove,
    kForceBoot,
    kReinitialize,
    kEnableTls,
    kDisableTls
  } kind = Kind::kRemove;
  std::string name;          // member
  std::string confirm;       // kForceBoot, kReinitialize: the cluster's id
  bool accept_loss = false;  // kRemove may lose queues that only this member has
};

struct View {
  std::string self;  // the leader's own member
  int64_t epoch = 0;
  std::vector<MemberFacts> members;  // all configured or recorded members, reachable or not
  bool queues_known = false;
  std::string queues_problem;  // why the query failed; "": no failure, or not queried yet
  std::vector<QueueFacts> queues;
  std::vector<OnlyCopies> only_copies;  // of the members that are to be removed
  Duration calm{};                      // time since the set of ready members changed
  std::string nonce;                    // new for each view; the id of a bootstrap or removal begun from it
  std::optional<Request> request;

  const MemberFacts* Find(const std::string& name) const;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_FACTS_H_
