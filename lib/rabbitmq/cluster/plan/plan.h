// Decides the maintenance leader's next step (bootstrap, repair, removal, rolling restart, partition healing,
// rebalancing) from the members' facts and the cluster plan. Pure: no clock, I/O, threads or randomness.
//
//   Step step = Plan(view, cluster_plan, settings);
//
// The caller holds the lease, executes the one step and asks again with fresh facts. A step that changes the
// cluster plan is a compare-and-swap on the version that was planned from; nothing else may be done on it. A step
// that calls the leader's own broker records `next` after it succeeded; when the outcome is not known it is
// planned again: every call may be repeated.
//
// Invariants under any failure of members, leaders, messages or disks
// (test/unit/rabbitmq_cluster/sim_test.cc):
//   - never two clusters: a blank member starts only as the one seed node, after every member was seen blank,
//     or as a joining node that never stops waiting;
//   - Mainstay never takes two members down at once, unless an admin switches TLS on or off;
//   - a lost disk is repaired once;
//   - once faults end, the cluster recovers without an admin, unless that would lose data.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/plan/cluster_plan.h"
#include "lib/rabbitmq/cluster/plan/facts.h"

namespace mainstay::rabbitmq::cluster {

struct Settings {
  size_t replicas = 3;  // per queue or stream, if there are enough members
  size_t syncing = 4;   // queues that may catch up at the same time while replicas are added
  // How long the cluster must be stable before queue leaders are rebalanced after a member's return.
  Duration quiet = std::chrono::seconds(60);
  bool tls_required = false;  // no cluster is created in plain text, or switched to it
};

struct Step {
  enum class Kind : uint8_t {
    kWait,
    kRecord,         // write `next`
    kForget,         // take `node` out of the cluster, its replicas first; then `next`
    kAddReplica,     // of `vhost`/`queue` on `node`
    kDeleteReplica,  // the same
    kRebalance,      // then `next`
    kLeaveStreams,   // remove `node` from the stream coordinator; then `next`
    kYield,          // give the lease up: another member can do what this one cannot
    kRefuse,         // answer View::request with the sentence
  };
  Kind kind = Kind::kWait;
  const char* row = "";  // a name for tests, metrics and the log
  std::string sentence;
  std::optional<ClusterPlan> next;
  bool answers = false;  // View::request is answered by this step, with the sentence
  std::string node, vhost, queue;
  bool stream = false;  // `queue` is a stream
};
const char* ToString(Step::Kind kind);

Step Plan(const View& view, const std::optional<ClusterPlan>& cluster_plan, const Settings& settings);

// The nodes that may be removed, for which Plan needs View::only_copies.
std::vector<std::string> LeavingNodes(const View& view, const std::optional<ClusterPlan>& cluster_plan);

// Warnings about the cluster, for status and alerts. No step depends on them. `unusable_queues`, if any, gets
// those about queues that clients cannot use.
std::vector<std::string> Findings(const View& view, const std::optional<ClusterPlan>& cluster_plan,
                                  std::vector<std::string>* unusable_queues = nullptr);
// The next member may be taken down only if both of these return "". The first reports that the queues cannot be
// listed, or that a replica is behind or does not vote. The second reports unfinished work, and missing members or replicas.
std::string QueueDoubt(const View& view, const std::optional<ClusterPlan>& cluster_plan);
std::string StopObstacle(const View& view, const std::optional<ClusterPlan>& cluster_plan);
std::string UnfinishedWork(const ClusterPlan& m);  // the part of StopObstacle that the plan alone shows

// After a full stop, describes which nodes the booting members wait for; "": none.
std::string BootPlan(const View& view);

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_
