// What the maintenance core knows of a RabbitMQ cluster at one moment: what each member's agent reports of
// its own broker and disk, and what the leader's own broker says about queues with replicas.
//
// Use: the leader asks all members for a MemberFacts (EncodeFacts makes the text that crosses the wire), puts
// them into a View, and asks Plan (plan.h) for the next step. Errors: DecodeFacts
// is strict and bounded: kInvalidArgument with the field, the value and what is wanted.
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
// Of one or two members none can go without that queues (since 4.0 also the metadata) lose their quorum until
// it is back: waiting for a better moment would be for ever.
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

// How the data on a disk began, as the agent noted beside them before the broker was first started.
enum class DataOrigin : uint8_t { kNo, kBootstrap, kJoin };

// What a member wants to be let do. One at a time; who asked for it is the audit's matter.
enum class RestartKind : uint8_t {
  kRestart,
  kDrain,         // take no clients and lead no queue, until the request is taken back or the broker ends
  kReinitialize,  // throw its data away and join as a new member
};
inline constexpr std::array<const char*, 3> kRestartKindWords = {"restart", "drain", "anew"};

struct MemberFacts {
  std::string name;    // the member's: its pod's
  std::string node;    // "rabbit@host"
  bool heard = false;  // its agent answered lately; false: nothing below means anything
  bool named = true;   // by the leader's configuration; false: on record alone, and nobody asks it

  // ---- its disk ----
  std::string disk;    // an id that the agent put on it; another one: another disk, or wiped
  bool blank = false;  // no data, and none were begun
  DataOrigin begun =
      DataOrigin::kNo;  // what Mainstay ordered when it was blank; kNo: blank, or had data before
  std::string marker;   // id of the cluster that these data were seen to belong to; "": never confirmed
  std::vector<std::string>
      at_shutdown;  // nodes that ran when this one stopped (its own included); none known

  // ---- its broker ----
  Broker broker = Broker::kUnknown;
  std::string start;                    // of this run of the process; "": it does not run
  std::string cluster_id;               // kReady only
  std::vector<std::string> nodes;       // members of the cluster as it sees them, kReady only; sorted
  std::vector<std::string> running;     // those of them that it sees run
  std::vector<std::string> partitions;  // nodes it was cut off from, until it is restarted
  bool draining = false;
  size_t leads = 0;  // quorum queues that it still leads, while it is drained for a request
  bool alarm = false;
  // Its metadata are in Khepri, which takes nothing without a majority of the members; and it sees none.
  bool khepri = false;
  bool minority = false;

  // ---- what it wants ----
  // It wants to be down for a moment (preStop, restart, drain of its machine) or for longer: an id of this
  // request. "": it does not. A token is for one request: what was granted to a former one is void.
  std::string request_id;
  RestartKind restart_kind = RestartKind::kRestart;
  bool accept_loss = false;  // of kReinitialize: also queues that only this member has may go
  bool wants(RestartKind kind) const { return !request_id.empty() && restart_kind == kind; }
  // The removal (its id) that is not to be any more, as a person said to this member.
  std::string declined;
  bool critical_known = false;
  std::vector<std::string> critical;  // queues that lose their quorum when it stops

  // The bootstrap (ClusterPlan::bootstrap) that its agent saw last: since then it has acted on no other.
  std::string seen_bootstrap;

  bool ready() const { return heard && broker == Broker::kReady; }
  friend bool operator==(const MemberFacts&, const MemberFacts&) = default;
};

// The text that one agent gives another. `heard`, `named` and `leads` are not part of it.
std::string EncodeFacts(const MemberFacts& facts);
absl::StatusOr<MemberFacts> DecodeFacts(absl::string_view text);

// A quorum queue or stream as the leader's own broker sees it.
struct QueueFacts {
  std::string vhost;
  std::string name;
  bool stream = false;
  size_t declared_size = 0;          // replicas that whoever declared the stream asked for; 0: not said
  std::vector<std::string> members;  // nodes
  std::vector<std::string> online;   // those of them where a replica runs
  std::vector<std::string> behind;   // those of them that lack what was committed a while ago, or may
  std::string leader;                // "": none
  std::string unclear;               // why it is not known what `behind` lacks; "": it is
};

// Queues without replicas (classic ones) on a member that may be taken out: they would be gone with it.
struct OnlyCopies {
  std::string node;
  std::vector<std::string> queues;  // "queue 'orders' in vhost '/'"
  std::string problem;              // why they are not known; "": they are
};

// What a person asked of the leader; `confirm` guards what cannot be undone.
struct Request {
  // kRemove: also one that is lost.
  enum class Kind : uint8_t { kRemove, kForceBoot, kReinitialize } kind = Kind::kRemove;
  std::string name;          // member
  std::string confirm;       // kForceBoot, kReinitialize: the cluster's id
  bool accept_loss = false;  // kRemove: also queues that only this member has may go
};

struct View {
  std::string self;  // the leader's own member
  int64_t epoch = 0;
  std::vector<MemberFacts>
      members;  // one for each member that the configuration names or that is on record, heard or not
  bool queues_known = false;
  std::string queues_problem;  // why they are not; "": nothing is wrong, they were not asked yet
  std::vector<QueueFacts> queues;
  std::vector<OnlyCopies> only_copies;  // of the members that somebody wants taken out
  Duration calm{};                      // for so long nothing changed in who is ready
  std::string nonce;                    // fresh for each view: names what is begun in it
  std::optional<Request> request;

  const MemberFacts* Find(const std::string& name) const;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_FACTS_H_
