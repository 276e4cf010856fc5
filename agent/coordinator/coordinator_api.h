// Implements the coordinator's API (cluster status, history, logs, configuration, backups, plans) for gRPC
// and the web page, on top of the fleet and the planners.
//
// Thread rules: public methods from any thread (they post to the loop); the rest runs on the loop.
#ifndef MAINSTAY_AGENT_COORDINATOR_COORDINATOR_API_H_
#define MAINSTAY_AGENT_COORDINATOR_COORDINATOR_API_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/coordinator/backup_reader.h"
#include "agent/coordinator/planner.h"
#include "agent/coordinator/shared_settings.h"
#include "agent/runtime/base/loop.h"
#include "lib/coordinator/coordinator_interface.h"
#include "lib/coordinator/fleet.h"
#include "lib/rpc/admin_forward.h"

namespace mainstay::agent {

class CoordinatorApi : public rpc::CoordinatorInterface {
 public:
  struct Parts {
    Loop* loop = nullptr;
    std::function<MonoTime()> turned_at;
    coordinator::Fleet* fleet = nullptr;
    Planner* planner = nullptr;
    Planner* backups = nullptr;  // runs backup plans only
    rpc::AdminForward* forward = nullptr;
    SharedSettings* settings = nullptr;
  };
  explicit CoordinatorApi(Parts parts)
      : parts_(std::move(parts)), reader_(parts_.loop, parts_.fleet, parts_.forward) {}

  MonoTime LoopTurnedAt() const override { return parts_.turned_at(); }
  void List(v1::ListClustersRequest request, Done<v1::ListClustersReply> done) override;
  void Get(v1::GetClusterRequest request, Done<v1::GetClusterReply> done) override;
  void History(v1::HistoryRequest request, Done<v1::HistoryReply> done) override;
  void Why(v1::CoordinatorWhyRequest request, MonoTime deadline, Done<v1::CoordinatorWhyReply> done) override;
  void ListPlans(v1::ListPlansRequest request, Done<v1::ListPlansReply> done) override;
  void Plan(v1::FollowPlanRequest request, Done<coordinator::PlanStatus> done) override;
  void Events(std::shared_ptr<coordinator::Cursor> cursor, size_t limit,
              Done<std::vector<v1::ClusterEvent>> done) override;
  void Logs(std::shared_ptr<rpc::LogCursor> cursor, Done<std::vector<v1::LogLine>> done) override;
  void GetConfig(v1::GetConfigRequest request, MonoTime deadline, Done<v1::GetConfigReply> done) override;
  void EditConfig(v1::EditConfigRequest request, std::string actor, MonoTime deadline,
                  Done<v1::EditConfigReply> done) override;
  void ListBackups(v1::ListBackupsRequest request, MonoTime deadline,
                   Done<v1::ListBackupsReply> done) override;
  void Change(v1::ClusterRef cluster, coordinator::PlanRequest ask,
              Done<coordinator::PlanStatus> done) override;
  void Cancel(v1::CancelPlanRequest request, std::string actor, Done<v1::CancelPlanReply> done) override;

 private:
  // Runs `answer` on the loop and passes its result to `done`.
  template <typename T, typename Answer>
  void OnLoop(Done<T> done, Answer answer);
  absl::StatusOr<v1::GetClusterReply> GetNow(const v1::GetClusterRequest& request) const;
  absl::StatusOr<v1::HistoryReply> HistoryNow(const v1::HistoryRequest& request) const;
  void AskWhy(const coordinator::ClusterKey& key, const v1::CoordinatorWhyRequest& request, MonoTime deadline,
              Done<v1::CoordinatorWhyReply> done);
  void AskLogs(const coordinator::ClusterState& now, const std::shared_ptr<rpc::LogCursor>& cursor,
               Done<std::vector<v1::LogLine>> done);

  // Completes the dry run of a verb that the agent judges itself. Its refusal is kFailedPrecondition.
  void AskDryRun(const coordinator::ClusterKey& key, coordinator::PlanStatus seen,
                 const Done<coordinator::PlanStatus>& done) const;

  // Newest first.
  std::vector<v1::Plan> PlansOf(const coordinator::ClusterKey& key) const;
  // The planner that owns plan `id`.
  Planner* PlannerOf(const coordinator::ClusterKey& key, const std::string& id) const;

  const Parts parts_;
  BackupReader reader_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_COORDINATOR_API_H_
