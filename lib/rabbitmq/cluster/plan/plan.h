// What the maintenance leader does next: one step with its sentence, out of the members' facts and the
// cluster plan. Pure: no clock, no I/O, no threads, no randomness.
//
//   Step step = Plan(view, cluster_plan, settings);
//
// The caller holds the lease, executes the one step and asks again with fresh facts. A step that changes the
// cluster plan is a compare-and-swap on the version that was planned from; nothing else may be done on it. A step
// that calls the leader's own broker records `next` after it succeeded; when the outcome is not known it is
// planned again: every call may be repeated.
//
// What holds, whatever members, leaders, messages and disks do (test/unit/rabbitmq_cluster/sim_test.cc):
//   - never two clusters: a blank member starts only as the one seed node, after every member was seen blank,
//     or as somebody who joins and never gives up waiting;
//   - no two members are down by our hand;
//   - a lost disk is repaired once;
//   - once faults end, the cluster becomes healthy without a person - unless data would be lost by that.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/plan/cluster_plan.h"
#include "lib/rabbitmq/cluster/plan/facts.h"

namespace mainstay::rabbitmq::cluster {

struct Settings {
  size_t replicas = 3;  // a queue's or stream's, as far as there are members
  size_t syncing = 4;   // queues that may catch up at the same time while replicas are added
  // So long must nothing have changed before leaders are moved after a member's return.
  Duration quiet = std::chrono::seconds(60);
};

struct Step {
  enum class Kind : uint8_t {
    kWait,
    kRecord,         // write `next`
    kForget,         // take `node` out of the cluster, its replicas first; then `next`
    kAddReplica,     // of `vhost`/`queue` on `node`
    kDeleteReplica,  // the same
    kRebalance,      // then `next`
    kLeaveStreams,   // take `node` out of the group that leads all streams; then `next`
    kYield,          // give the lease up: another member can do what this one cannot
    kRefuse,         // answer View::request with the sentence
  };
  Kind kind = Kind::kWait;
  const char* row = "";  // a name for tests, metrics and the log
  std::string sentence;
  std::optional<ClusterPlan> next;
  bool answers = false;  // View::request is answered by this step, with the sentence
  std::string node, vhost, queue;
  bool stream = false;  // `queue` is one
};
const char* ToString(Step::Kind kind);

Step Plan(const View& view, const std::optional<ClusterPlan>& cluster_plan, const Settings& settings);

// Of which nodes View::only_copies is wanted for that: they may be taken out.
std::vector<std::string> LeavingNodes(const View& view, const std::optional<ClusterPlan>& cluster_plan);

// What is wrong with the cluster, for status and alerts; no step hangs on it. Sentences.
std::vector<std::string> Findings(const View& view, const std::optional<ClusterPlan>& cluster_plan);

// Of a full stop: for whom the members that are starting wait. "": for nobody.
std::string BootPlan(const View& view);

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_H_
