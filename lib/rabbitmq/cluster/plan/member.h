// What a member's agent does with its own broker: out of its own facts and the cluster plan as it was last read. No
// leader is asked, so a broker with data starts whether or not a leader, a lock or the API server is there.
// Pure.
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

// For so long a drain may move the leaders of queues; then the broker stops with those that are left.
inline constexpr Duration kDrainTime = std::chrono::seconds(60);

struct MemberInput {
  MemberFacts facts;  // heard
  // Not known: the cluster plan could not be read. Known but empty: there is none.
  bool cluster_plan_known = false;
  std::optional<ClusterPlan> cluster_plan;
  bool ending = false;                 // the pod ends: once stopped, the broker stays down
  bool drained_here = false;           // this agent drained it (not a person with rabbitmqctl)
  Duration draining_for = kDrainTime;  // since this agent asked the broker to drain; longer ago: any time
  bool forced = false;                 // this run, or the next, was already told to wait for nobody
  bool queues_alone = false;           // and its quorum queues to go on with the replicas that are here
};

struct Act {
  enum class Kind : uint8_t {
    kNothing,
    kStart,    // with `join` (empty: as the seed node, or with what its data say) after `begun` was noted
    kStop,     // in order
    kStopApp,  // RabbitMQ alone: its process stays
    kDrain,
    kRevive,
    kWipe,          // the data, which never counted; the disk gets a new id
    kMark,          // note `marker` beside the data
    kRetryRequest,  // ask for the token under a new id: the one that was granted may not be used now
    kForceBoot,     // stopped: the next start waits for nobody; running: stop it first, but on Khepri
    kQueuesAlone,   // its quorum queues go on with the replica that is here
    kSetIdentity,   // the cluster's id is the one on record again
  };
  Kind kind = Kind::kNothing;
  const char* row = "";
  std::string sentence;
  std::vector<std::string> join;
  DataOrigin begun = DataOrigin::kNo;
  std::string marker;
  bool in_service = true;  // false: clients must not be sent here
};
const char* ToString(Act::Kind kind);

Act Decide(const MemberInput& own);

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_MEMBER_H_
