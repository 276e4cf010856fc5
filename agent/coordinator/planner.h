// Carries out plans: one at a time per cluster, each question to an agent recorded beside the cluster's lock
// before it is asked, so that another coordinator can go on where this one was killed.
//
// Only the replica that leads begins plans or goes on with them. When its term begins it reads the record of
// each cluster once; what was under way there is taken up. A plan that is not recorded (one question) ends
// with its coordinator.
//
// Thread rules: the loop; answers come on it. Bounds: a plan per cluster that runs and one that waits for its
// time, kMaxEndedPlans that ended.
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
#include "agent/driver/loop.h"
#include "agent/driver/worker.h"
#include "lib/coordinator/fleet.h"
#include "lib/coordinator/plan.h"
#include "lib/rpc/admin_forward.h"

namespace mainstay::agent {

// kUnimplemented of a method that the agent's release lacks: with the remedy. Others as they are.
absl::Status OfOlderAgent(const absl::Status& status, const std::string& member);

class Planner {
 public:
  struct Parts {
    Loop* loop = nullptr;
    coordinator::Fleet* fleet = nullptr;
    rpc::AdminForward* forward = nullptr;
    Worker* worker = nullptr;  // for the records
    // OK: this replica may make changes now. Otherwise who does.
    std::function<absl::Status()> may_change;
    kube::Client* kube = nullptr;  // for locks in Kubernetes; null: there are none
    // False: of backups, whose plans neither need a record nor keep others from running.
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

  // OK: this replica makes changes, and knows of plans. Otherwise who does. Any thread.
  absl::Status MayChange() const;
  // A term begins, or has ended.
  void Lead(bool leads);
  // An agent of this cluster was heard.
  void Heard(const coordinator::ClusterKey& key);
  // The cluster's lock, as its leader tells it, or else anybody.
  LockPlace LockOf(const coordinator::ClusterKey& key) const;

 private:
  // A plan fails when it cannot be recorded for this long.
  static constexpr Duration kRecordPatience = std::chrono::seconds(60);

  struct ActivePlan {
    explicit ActivePlan(v1::Plan plan) : run(std::move(plan)) {}
    coordinator::PlanRun run;
    bool busy = false;   // its record is being written
    uint64_t asked = 0;  // tells answers apart
    MonoTime try_again;  // of the record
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
    std::optional<v1::Plan> planned;                                // waits for its time
    std::vector<std::function<void(const absl::Status&)>> waiting;  // for the record
    bool writing = false;
    std::deque<std::function<void()>> writes;  // wait for the one under way
  };

  void Show(const coordinator::ClusterKey& key, const std::string& plan) const;
  void WithRecord(const coordinator::ClusterKey& key, std::function<void(const absl::Status&)> then);
  void Read(const coordinator::ClusterKey& key);
  void TookRecord(const coordinator::ClusterKey& key, absl::StatusOr<PlanRecord> record);
  void Begin(const coordinator::ClusterKey& key, const coordinator::PlanRequest& ask,
             const Done<coordinator::PlanStatus>& done, int looks = 0);
  bool FindSame(const ClusterPlans& plans, const coordinator::ClusterKey& key,
                const coordinator::PlanRequest& ask, const Done<coordinator::PlanStatus>& done) const;
  coordinator::PlanStatus StatusOf(const coordinator::ClusterKey& key, const v1::Plan& plan) const;
  void Record(const coordinator::ClusterKey& key, std::function<void(const absl::Status&)> then);
  void TryRecord(const coordinator::ClusterKey& key, std::function<void()> then);
  void Drive(const coordinator::ClusterKey& key);
  void Send(const coordinator::ClusterKey& key, const coordinator::Question& question);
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
  uint64_t term_ = 0;  // answers of an earlier one are not taken
  std::atomic<bool> leads_ = false;
  TimerId timer_ = 0;
  MonoTime timer_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_PLANNER_H_
