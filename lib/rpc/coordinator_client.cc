#include "lib/rpc/coordinator_client.h"

#include <grpcpp/client_context.h>

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/credentials.h"
#include "lib/rpc/status.h"
#include "mainstay/v1/coordinator.grpc.pb.h"

namespace mainstay::rpc {

using Stub = v1::Coordinator::Stub;

struct CoordinatorClient::Impl {
  std::string address;
  std::unique_ptr<Stub> stub;
  std::string token;

  void Prepare(grpc::ClientContext* context, Duration timeout) const {
    context->set_deadline(DeadlineIn(timeout));
    if (!token.empty()) context->AddMetadata("authorization", "Bearer " + token);
  }

  template <typename Request, typename Reply>
  absl::StatusOr<Reply> Run(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Reply*),
                            const Request& request, Duration timeout) {
    grpc::ClientContext context;
    Prepare(&context, timeout);
    Reply reply;
    const grpc::Status status = (stub.get()->*method)(&context, request, &reply);
    if (!status.ok()) return FromGrpc(status);
    return reply;
  }

  template <typename Request, typename Message>
  absl::Status Read(std::unique_ptr<grpc::ClientReader<Message>> (Stub::*method)(grpc::ClientContext*,
                                                                                 const Request&),
                    const Request& request, Duration timeout,
                    const std::function<bool(const Message&)>& each) {
    grpc::ClientContext context;
    Prepare(&context, timeout);
    auto reader = (stub.get()->*method)(&context, request);
    Message message;
    bool wanted = true;
    while (reader->Read(&message)) {
      if (wanted && !each(message)) {
        wanted = false;
        context.TryCancel();
      }
    }
    const grpc::Status status = reader->Finish();
    return wanted ? FromGrpc(status) : absl::OkStatus();
  }

  template <typename Request>
  absl::Status Begin(std::unique_ptr<grpc::ClientReader<v1::Progress>> (Stub::*method)(grpc::ClientContext*,
                                                                                       const Request&),
                     Request request, const v1::ClusterRef& cluster, const coordinator::PlanRequest& ask,
                     Duration timeout, const Each& each) {
    *request.mutable_meta() = ask.meta;
    *request.mutable_cluster() = cluster;
    return Read(method, request, timeout, each);
  }
};

CoordinatorClient::CoordinatorClient(const std::string& address, const std::shared_ptr<TlsFiles>& tls,
                                     const std::string& token)
    : impl_(std::make_unique<Impl>()) {
  RouteGrpcLog(true);
  impl_->address = address;
  if (tls != nullptr && !absl::StartsWith(address, "unix:")) impl_->token = token;
  impl_->stub = v1::Coordinator::NewStub(MakeChannel(address, tls.get()));
}
CoordinatorClient::~CoordinatorClient() = default;
CoordinatorClient::CoordinatorClient(CoordinatorClient&&) noexcept = default;
const std::string& CoordinatorClient::address() const { return impl_->address; }

absl::StatusOr<v1::ListClustersReply> CoordinatorClient::ListClusters(const v1::ListClustersRequest& request,
                                                                      Duration timeout) {
  return impl_->Run(&Stub::ListClusters, request, timeout);
}
absl::StatusOr<v1::GetClusterReply> CoordinatorClient::GetCluster(const v1::GetClusterRequest& request,
                                                                  Duration timeout) {
  return impl_->Run(&Stub::GetCluster, request, timeout);
}
absl::StatusOr<v1::HistoryReply> CoordinatorClient::History(const v1::HistoryRequest& request,
                                                            Duration timeout) {
  return impl_->Run(&Stub::History, request, timeout);
}
absl::StatusOr<v1::CoordinatorWhyReply> CoordinatorClient::Why(const v1::CoordinatorWhyRequest& request,
                                                               Duration timeout) {
  return impl_->Run(&Stub::Why, request, timeout);
}
absl::StatusOr<v1::ListPlansReply> CoordinatorClient::ListPlans(const v1::ListPlansRequest& request,
                                                                Duration timeout) {
  return impl_->Run(&Stub::ListPlans, request, timeout);
}
absl::StatusOr<v1::CancelPlanReply> CoordinatorClient::CancelPlan(const v1::CancelPlanRequest& request,
                                                                  Duration timeout) {
  return impl_->Run(&Stub::CancelPlan, request, timeout);
}

absl::StatusOr<v1::GetConfigReply> CoordinatorClient::GetConfig(const v1::GetConfigRequest& request,
                                                                Duration timeout) {
  return impl_->Run(&Stub::GetConfig, request, timeout);
}
absl::StatusOr<v1::EditConfigReply> CoordinatorClient::EditConfig(const v1::EditConfigRequest& request,
                                                                  Duration timeout) {
  return impl_->Run(&Stub::EditConfig, request, timeout);
}
absl::StatusOr<v1::ListBackupsReply> CoordinatorClient::ListBackups(const v1::ListBackupsRequest& request,
                                                                    Duration timeout) {
  return impl_->Run(&Stub::ListBackups, request, timeout);
}
absl::Status CoordinatorClient::Logs(const v1::LogsRequest& request, Duration timeout,
                                     const std::function<bool(const v1::LogLine&)>& each) {
  return impl_->Read(&Stub::Logs, request, timeout, each);
}

absl::Status CoordinatorClient::FollowPlan(const v1::FollowPlanRequest& request, Duration timeout,
                                           const Each& each) {
  return impl_->Read(&Stub::FollowPlan, request, timeout, each);
}
absl::Status CoordinatorClient::WatchClusters(const v1::WatchClustersRequest& request, Duration timeout,
                                              const std::function<bool(const v1::ClusterEvent&)>& each) {
  return impl_->Read(&Stub::WatchClusters, request, timeout, each);
}

absl::Status CoordinatorClient::Change(const v1::ClusterRef& cluster, const coordinator::PlanRequest& ask,
                                       Duration timeout, const Each& each) {
  const auto begin = [&](auto method, auto request) {
    return impl_->Begin(method, std::move(request), cluster, ask, timeout, each);
  };
  const auto of_members = [&](auto method, auto request) {
    for (const std::string& m : ask.members) request.add_members(m);
    return begin(method, std::move(request));
  };
  switch (ask.verb) {
    case AdminVerb::kSwitchover: {
      v1::CoordinatorSwitchoverRequest request;
      request.set_target(ask.target);
      if (ask.at_unix_ms != 0)
        *request.mutable_at() = google::protobuf::util::TimeUtil::MillisecondsToTimestamp(ask.at_unix_ms);
      return begin(&Stub::Switchover, std::move(request));
    }
    case AdminVerb::kFailover: {
      v1::CoordinatorFailoverRequest request;
      request.set_target(ask.target);
      request.set_accept_loss(ask.accept_loss);
      return begin(&Stub::Failover, std::move(request));
    }
    case AdminVerb::kPause:
      return begin(&Stub::Pause, v1::CoordinatorPauseRequest());
    case AdminVerb::kResume:
      return begin(&Stub::Resume, v1::CoordinatorResumeRequest());
    case AdminVerb::kRestart: {
      v1::CoordinatorRestartRequest request;
      request.set_pending_only(ask.pending_only);
      request.set_in_place(ask.in_place);
      return of_members(&Stub::Restart, std::move(request));
    }
    case AdminVerb::kReload:
      return of_members(&Stub::Reload, v1::CoordinatorReloadRequest());
    case AdminVerb::kReinit: {
      v1::ReinitializeRequest request;
      if (!ask.members.empty()) request.set_member(ask.members.front());
      request.set_accept_loss(ask.accept_loss);
      return begin(&Stub::Reinitialize, std::move(request));
    }
    case AdminVerb::kFence:
      return of_members(&Stub::Fence, v1::CoordinatorFenceRequest());
    case AdminVerb::kUnfence:
      return of_members(&Stub::Unfence, v1::CoordinatorUnfenceRequest());
    case AdminVerb::kBackup:
      return begin(&Stub::Backup, v1::BackupRequest());
    case AdminVerb::kPrepareRestore: {
      v1::RestoreRequest request;
      *request.mutable_until() = google::protobuf::util::TimeUtil::MillisecondsToTimestamp(ask.restore_ms);
      request.set_backup_id(ask.backup);
      return begin(&Stub::Restore, std::move(request));
    }
    case AdminVerb::kForget:
    case AdminVerb::kSetDurability:
    case AdminVerb::kBroker:
    case AdminVerb::kRestoreData:
    case AdminVerb::kEndBackupJob:
      break;
  }
  return absl::UnimplementedError(absl::StrCat("a coordinator does not support ", ToString(ask.verb),
                                               "; ask an agent: --address instead of --coordinator"));
}

}  // namespace mainstay::rpc
