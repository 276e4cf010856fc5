// Decides what an agent does with its own broker (start, join, drain, stop, wipe), from its own facts and the
// last cluster plan it read. No leader is involved, so a broker with data starts even without a leader, the
// lock or the API server. Pure.
//
// Errors: none; what cannot be done is said in the sentence.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_MEMBER_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_MEMBER_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/plan/cluster_plan.h"
#include "lib/rabbitmq/cluster/plan/facts.h"

namespace mainstay::rabbitmq::cluster {

// How long a drain may move queue leaders away; then the broker stops anyway.
inline constexpr Duration kDrainTime = std::chrono::seconds(60);

inline constexpr char kWaitsBesideUnknownData[] = "wait.unknown-data";  // a row

struct MemberInput {
  MemberFacts facts;  // heard
  // Not known: the cluster plan could not be read. Known but empty: there is none.
  bool cluster_plan_known = false;
  std::optional<ClusterPlan> cluster_plan;
  bool ending = false;                 // the pod ends: once stopped, the broker stays down
  bool drained_here = false;           // this agent drained it, not an admin with rabbitmqctl
  Duration draining_for = kDrainTime;  // time since this agent began the drain
  bool forced = false;                 // the forced boot was applied to this run or the next
  bool queues_alone = false;           // its quorum queues were shrunk to the local replica
  std::string unknown_data;            // names another node's data beside its own empty directory; "": none
};

struct MemberAction {
  enum class Kind : uint8_t {
    kNothing,
    kStart,    // record `begun`, then start; empty `join`: as seed node or from its data
    kStop,     // gracefully
    kStopApp,  // stop the application, keep the Erlang VM
    kDrain,
    kRevive,
    kWipe,          // delete the data and assign a new disk id
    kMark,          // save `marker` in the disk metadata
    kRetryRequest,  // request the token under a new id: the granted one is unsafe now
    kForceBoot,     // skip waiting for peers; a running Mnesia node is stopped first
    kQueuesAlone,   // shrink its quorum queues to the local replica
    kSetIdentity,   // restore the recorded cluster id
  };
  Kind kind = Kind::kNothing;
  const char* row = "";
  std::string sentence;
  std::vector<std::string> join;
  DataOrigin begun = DataOrigin::kNo;
  bool tls = false;  // of kStart
  std::string marker;
  bool in_service = true;  // false: clients must not be sent here
};
const char* ToString(MemberAction::Kind kind);

MemberAction Decide(const MemberInput& own);

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_MEMBER_H_
