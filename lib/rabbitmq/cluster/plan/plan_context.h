// The context and helpers shared by the maintenance planner's rules (rows). Only for plan*.cc.
//
// The context borrows its View and ClusterPlan. Checks return a description of the problem, or "".
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_CONTEXT_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_CONTEXT_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/plan/plan.h"

namespace mainstay::rabbitmq::cluster {

struct PlanContext {
  const View& v;
  const ClusterPlan& m;
  const Settings& s;

  const MemberFacts* Facts(const MemberEntry& e) const { return v.Find(e.name); }
  const MemberFacts* Self() const { return v.Find(v.self); }
  // Ready, in the cluster on record, on the disk on record.
  bool Ready(const MemberEntry& e) const;
  bool Usable(const MemberEntry& e) const;  // and not drained
  const MemberEntry* SelfEntry() const { return m.Find(v.self); }
  bool SelfUsable() const { return SelfEntry() != nullptr && Usable(*SelfEntry()); }
  // Its disk is not the one on record, and blank: what was on it is gone.
  bool Lost(const MemberEntry& e) const;
  bool NeedsRepair(const MemberFacts& f) const;

  // Why the cluster is unhealthy: a member does not serve or see all others. Ignores member `but`.
  std::string HealthProblem(const std::string& but = "") const;
  // ---- plan_queues.cc: the queues with replicas ----
  std::string QueuesUnknown() const;         // the sentence for a view without them
  size_t Target(const QueueFacts& q) const;  // replicas that this queue or stream shall have
  size_t Syncing() const;                    // queues that catch up
  bool Orphan(const QueueFacts& q) const;    // all its replicas were on nodes that are no members any more
  std::string MemberOf(const std::string& node) const;  // the member's name, or else `node`
  // The first queue with no leader, or a missing or lagging replica. Ignores problems on node `but`.
  std::string QueueTrouble(const std::string& but = "") const;
  const OnlyCopies* CopiesOnlyOn(const std::string& node) const;  // null: not asked
  // Queues that are unavailable whenever `node` is down, because they have fewer than 3 replicas.
  std::vector<std::string> DownWith(const std::string& node) const;
  struct MissingReplica {
    const QueueFacts* queue;
    std::string node;
  };
  // A queue with fewer replicas than it shall have, and a node for one more; `only`: on that member.
  std::optional<MissingReplica> FindMissing(const std::string& only = "") const;
  // A replica that a queue still counts on a node that is no member any more.
  std::optional<MissingReplica> FindStaleReplica() const;

 private:
  std::string Trouble(const QueueFacts& q, const std::string& but) const;
};

// "queue 'orders' in vhost '/'", "stream 'events' in vhost '/'".
std::string NameOf(const QueueFacts& q);
// The first three of them, and how many more.
std::string Listed(const std::vector<std::string>& names);
// Describes lagging replicas on `where`: "catches up on n2", or why their progress is unknown.
std::string CatchesUp(const QueueFacts& q, const std::string& where);
// Why `f` could not rejoin after a restart; "": it could.
std::string CookieDanger(const MemberFacts& f);
// Why not every member could start with TLS; "": all could.
std::string TlsObstacle(const View& view);
bool Contains(const std::vector<std::string>& list, const std::string& item);

Step Wait(const char* row, std::string sentence);
Step Refuse(std::string sentence);  // View::request
Step Record(const char* row, std::string sentence, ClusterPlan next);
Step Execute(Step::Kind kind, const char* row, std::string sentence, std::string node = "");
Step AddReplica(const char* row, const PlanContext::MissingReplica& missing);
Step DeleteReplica(const char* row, std::string sentence, const PlanContext::MissingReplica& where);
// Gives the restart token to `f`. An empty `request_id`: the restart heals a partition.
Step Grant(const PlanContext& c, const MemberFacts& f, const std::string& request_id, const char* row,
           std::string sentence);

// The rows; Plan defines their order. nullopt: the row does not apply.
Step PlanFromScratch(const View& view, int64_t epoch);        // plan_bootstrap.cc
Step PlanBootstrap(const PlanContext& c);                     // plan_bootstrap.cc
std::optional<Step> AnswerRequest(const PlanContext& c);      // plan_admin.cc
Step AskRemoval(const PlanContext& c, const Request& r);      // plan_removal.cc
std::optional<Step> ContinueRemoval(const PlanContext& c);    // plan_removal.cc
std::optional<Step> BeginReinitialize(const PlanContext& c);  // plan_removal.cc
Step AskTls(const PlanContext& c, bool tls);                  // plan_tls.cc
std::optional<Step> KeepTls(const PlanContext& c);            // plan_tls.cc
std::optional<Step> Learn(const PlanContext& c);              // plan_members.cc
std::optional<Step> Repairs(const PlanContext& c);            // plan_members.cc
std::optional<Step> KeepReplicas(const PlanContext& c);       // plan_members.cc
std::optional<Step> ContinueToken(const PlanContext& c);      // plan_restart.cc
std::optional<Step> GrantToken(const PlanContext& c);         // plan_restart.cc
std::optional<Step> HealPartition(const PlanContext& c);      // plan_partition.cc
std::optional<Step> RebalanceDue(const PlanContext& c);       // plan_restart.cc

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_PLAN_PLAN_CONTEXT_H_
