// The gRPC client with which the command line calls a coordinator. Calls block, each with a timeout; no gRPC
// in this header. Errors: the coordinator's own (coordinator.proto), kUnavailable (no connection, or another
// replica is the leader), kDeadlineExceeded.
#ifndef MAINSTAY_LIB_RPC_COORDINATOR_CLIENT_H_
#define MAINSTAY_LIB_RPC_COORDINATOR_CLIENT_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/coordinator/plan.h"
#include "lib/rpc/tls_files.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::rpc {

class CoordinatorClient {
 public:
  // `token`: sent by TLS only; "" : none.
  explicit CoordinatorClient(const std::string& address, const std::shared_ptr<TlsFiles>& tls = nullptr,
                             const std::string& token = "");
  ~CoordinatorClient();
  CoordinatorClient(CoordinatorClient&&) noexcept;
  const std::string& address() const;

  absl::StatusOr<v1::ListClustersReply> ListClusters(const v1::ListClustersRequest& request,
                                                     Duration timeout);
  absl::StatusOr<v1::GetClusterReply> GetCluster(const v1::GetClusterRequest& request, Duration timeout);
  absl::StatusOr<v1::HistoryReply> History(const v1::HistoryRequest& request, Duration timeout);
  absl::StatusOr<v1::CoordinatorWhyReply> Why(const v1::CoordinatorWhyRequest& request, Duration timeout);
  absl::StatusOr<v1::ListPlansReply> ListPlans(const v1::ListPlansRequest& request, Duration timeout);
  absl::StatusOr<v1::CancelPlanReply> CancelPlan(const v1::CancelPlanRequest& request, Duration timeout);
  absl::StatusOr<v1::GetConfigReply> GetConfig(const v1::GetConfigRequest& request, Duration timeout);
  absl::StatusOr<v1::EditConfigReply> EditConfig(const v1::EditConfigRequest& request, Duration timeout);
  absl::StatusOr<v1::ListBackupsReply> ListBackups(const v1::ListBackupsRequest& request, Duration timeout);

  // Passes each event to `each` until that returns false, the stream ends or `timeout` expires. Returns OK if
  // the stream ended normally or `each` stopped it.
  using Each = std::function<bool(const v1::Progress&)>;
  absl::Status Change(const v1::ClusterRef& cluster, const coordinator::PlanRequest& ask, Duration timeout,
                      const Each& each);
  absl::Status FollowPlan(const v1::FollowPlanRequest& request, Duration timeout, const Each& each);
  absl::Status WatchClusters(const v1::WatchClustersRequest& request, Duration timeout,
                             const std::function<bool(const v1::ClusterEvent&)>& each);
  absl::Status Logs(const v1::LogsRequest& request, Duration timeout,
                    const std::function<bool(const v1::LogLine&)>& each);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_COORDINATOR_CLIENT_H_
