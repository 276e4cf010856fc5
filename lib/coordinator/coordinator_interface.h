// The coordinator's API as a C++ interface: agent/coordinator implements it; the gRPC service
// (coordinator_service.h) and the web page call it. Requests arrive unvalidated. Nothing here depends on
// gRPC.
//
// Thread rules: every method may be called from any thread and returns at once. Each callback runs once, on
// any thread, or never if the coordinator shuts down: the caller's deadline bounds the wait. Errors: as
// coordinator.proto says.
#ifndef MAINSTAY_LIB_COORDINATOR_COORDINATOR_INTERFACE_H_
#define MAINSTAY_LIB_COORDINATOR_COORDINATOR_INTERFACE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/coordinator/fleet.h"
#include "lib/coordinator/plan.h"
#include "mainstay/v1/agent.pb.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::rpc {

// One client's position in the logs of a cluster's members.
struct LogCursor {
  v1::LogsRequest request;
  std::map<std::string, v1::TailLogRequest> next;  // the next request, by member
};

class CoordinatorInterface {
 public:
  virtual ~CoordinatorInterface() = default;
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  // When the loop last turned (BootClock).
  virtual MonoTime LoopTurnedAt() const = 0;

  // ---- reading ----
  virtual void List(v1::ListClustersRequest request, Done<v1::ListClustersReply> done) = 0;
  virtual void Get(v1::GetClusterRequest request, Done<v1::GetClusterReply> done) = 0;
  virtual void History(v1::HistoryRequest request, Done<v1::HistoryReply> done) = 0;
  // Asks the members, until `deadline` at most.
  virtual void Why(v1::CoordinatorWhyRequest request, MonoTime deadline,
                   Done<v1::CoordinatorWhyReply> done) = 0;
  virtual void ListPlans(v1::ListPlansRequest request, Done<v1::ListPlansReply> done) = 0;
  // A plan as it is now.
  virtual void Plan(v1::FollowPlanRequest request, Done<coordinator::PlanStatus> done) = 0;
  // At most `limit` events that `cursor` has not delivered yet. One call at a time per cursor.
  virtual void Events(std::shared_ptr<coordinator::Cursor> cursor, size_t limit,
                      Done<std::vector<v1::ClusterEvent>> done) = 0;
  // The members' log lines since the previous call, oldest first. One call at a time per cursor.
  virtual void Logs(std::shared_ptr<LogCursor> cursor, Done<std::vector<v1::LogLine>> done) = 0;
  virtual void GetConfig(v1::GetConfigRequest request, MonoTime deadline, Done<v1::GetConfigReply> done) = 0;
  // Asks an agent, until `deadline` at most.
  virtual void ListBackups(v1::ListBackupsRequest request, MonoTime deadline,
                           Done<v1::ListBackupsReply> done) = 0;

  // Starts a plan, or finds the one with the same id. The plan runs whether or not a client follows it.
  virtual void Change(v1::ClusterRef cluster, coordinator::PlanRequest ask,
                      Done<coordinator::PlanStatus> done) = 0;
  virtual void Cancel(v1::CancelPlanRequest request, std::string actor, Done<v1::CancelPlanReply> done) = 0;
  virtual void EditConfig(v1::EditConfigRequest request, std::string actor, MonoTime deadline,
                          Done<v1::EditConfigReply> done) = 0;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_COORDINATOR_COORDINATOR_INTERFACE_H_
