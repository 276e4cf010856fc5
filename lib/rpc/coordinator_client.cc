#include "lib/rpc/coordinator_client.h"

#include <grpcpp/client_context.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/credentials.h"
#include "lib/rpc/status.h"
#include "lib/rpc/verb_requests.h"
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
#define MAINSTAY_CALL(Verb, Method, Request) \
  if (ask.verb == AdminVerb::k##Verb)        \
    return impl_->Read(&Stub::Method, ToCoordinatorRequest<v1::Request>(cluster, ask), timeout, each);
  MAINSTAY_COORDINATOR_VERBS(MAINSTAY_CALL)
#undef MAINSTAY_CALL
  return absl::UnimplementedError(absl::StrCat("a coordinator does not support ", ToString(ask.verb),
                                               "; ask an agent: --address instead of --coordinator"));
}

}  // namespace mainstay::rpc
