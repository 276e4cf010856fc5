// Executes the coordinator's plans (switchover, rolling restart, restore, ...), one at a time per cluster. A
// plan is saved beside the cluster's lock before each request to an agent, so that another coordinator can
// resume it after a crash.
//
// Only the leading coordinator replica starts or continues plans. A new leader reads each cluster's record
// once and resumes the running plans.
// Plans that are not recorded (see IsRecorded) end with their coordinator.
//
// Call it on the loop; callbacks run there too. Bounds per cluster: one running plan, one scheduled plan,
// kMaxEndedPlans ended ones.
#ifndef MAINSTAY_AGENT_COORDINATOR_PLANNER_H_
#define MAINSTAY_AGENT_COORDINATOR_PLANNER_H_

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/coordinator/plan_record.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/coordinator/fleet.h"
#include "lib/coordinator/plan.h"
#include "lib/rpc/admin_forward.h"

namespace mainstay::agent {

// Turns kUnimplemented into advice to upgrade the agent. Other statuses are returned unchanged.
absl::Status ExplainUnimplemented(const absl::Status& status, const std::string& member);

class Planner {
 public:
  struct Parts {
    Loop* loop = nullptr;
    coordinator::Fleet* fleet = nullptr;
    rpc::AdminForward* forward = nullptr;
    Worker* worker = nullptr;  // for the records
    // OK if this replica may make changes now; otherwise the error names the leader.
    std::function<absl::Status()> may_change;
    kube::Client* kube = nullptr;  // for locks in Kubernetes; null: there are none
    // False for the planner of backups, whose plans are not recorded and do not block other plans.
    bool records = true;
  };
  explicit Planner(Parts parts) : parts_(std::move(parts)) {}

  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  // Begins a plan, or finds the one of the same id.
  void Change(const coordinator::ClusterKey& key, const coordinator::PlanRequest& ask,
              const Done<coordinator::PlanStatus>& done);
  absl::StatusOr<coordinator::PlanStatus> StatusOf(const coordinator::ClusterKey& key,
                                                   const std::string& id) const;
  absl::StatusOr<v1::Plan> Cancel(const coordinator::ClusterKey& key, const std::string& id,
                                  const std::string& by);
  // Newest first.
  std::vector<v1::Plan> Plans(const coordinator::ClusterKey& key) const;
  std::vector<coordinator::ClusterKey> Keys() const;  // of clusters with plans

  // OK if this replica is the leader, and so knows the plans; otherwise the error says why not. Any thread.
  absl::Status MayChange() const;
  // Sets whether this replica is the leader.
  void Lead(bool leads);
  // Call when an agent of this cluster has reported: loads the cluster's plans if necessary.
  void OnStatus(const coordinator::ClusterKey& key);
  // The cluster's lock as reported by its primary, or else by any reachable member.
  LockPlace LockOf(const coordinator::ClusterKey& key) const;

 private:
  // A plan fails when it cannot be recorded for this long.
  static constexpr Duration kRecordPatience = std::chrono::seconds(60);

  struct ActivePlan {
    explicit ActivePlan(v1::Plan plan) : run(std::move(plan)) {}
    coordinator::PlanRun run;
    bool busy = false;   // its record is being written
    uint64_t asked = 0;  // counts requests, to drop stale answers
    MonoTime trouble;    // since when it cannot be recorded
  };
  // What is known of the plans of one cluster.
  struct ClusterPlans {
    bool read = false;
    bool reading = false;
    MonoTime read_again;
    std::string version;
    std::vector<v1::Plan> ended;  // newest first
    std::shared_ptr<ActivePlan> running;
    std::optional<v1::Plan> planned;                                // scheduled for later
    std::vector<std::function<void(const absl::Status&)>> waiting;  // for the record
    bool writing = false;
    std::deque<std::function<void()>> writes;  // queued behind the current write
  };

  void Show(const coordinator::ClusterKey& key, const std::string& plan) const;
  void WithRecord(const coordinator::ClusterKey& key, std::function<void(const absl::Status&)> then);
  void Read(const coordinator::ClusterKey& key);
  void OnRecord(const coordinator::ClusterKey& key, absl::StatusOr<PlanRecord> record);
  void Begin(const coordinator::ClusterKey& key, const coordinator::PlanRequest& ask,
             const Done<coordinator::PlanStatus>& done, int looks = 0);
  bool FindSame(const ClusterPlans& plans, const coordinator::ClusterKey& key,
                const coordinator::PlanRequest& ask, const Done<coordinator::PlanStatus>& done) const;
  coordinator::PlanStatus StatusOf(const coordinator::ClusterKey& key, const v1::Plan& plan) const;
  void Record(const coordinator::ClusterKey& key, std::function<void(const absl::Status&)> then);
  void TryRecord(const coordinator::ClusterKey& key, std::function<void()> then);
  void Drive(const coordinator::ClusterKey& key);
  void Send(const coordinator::ClusterKey& key, const coordinator::AgentRequest& question);
  void End(const coordinator::ClusterKey& key);
  void BeginPlanned(const coordinator::ClusterKey& key, v1::Plan plan,
                    const Done<coordinator::PlanStatus>& done);
  void CheckScheduled(const coordinator::ClusterKey& key);
  absl::StatusOr<v1::Plan> CancelPlanned(const coordinator::ClusterKey& key, const std::string& by);
  void Keep(ClusterPlans* plans, const v1::Plan& ended);
  MonoTime NextTick() const;
  void Arm();
  void Tick();
  std::shared_ptr<ActivePlan> RunningOf(const coordinator::ClusterKey& key) const;

  const Parts parts_;
  std::map<coordinator::ClusterKey, ClusterPlans> clusters_;
  uint64_t term_ = 0;  // results from an earlier term are dropped
  std::atomic<bool> leads_ = false;
  TimerId timer_ = 0;
  MonoTime timer_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_PLANNER_H_
