// The coordinator's gRPC service, mainstay.v1.Coordinator (callback API). Only for lib/rpc: includes gRPC.
//
// The server authorizes each call by the table in rights.h before it reaches a method; without TLS it listens
// only locally. Bounds: kMaxStreams concurrent streams. A stream of Progress ends with its plan, whose steps
// have time-outs: to cut it earlier would make callers repeat a change that is going well.
#ifndef MAINSTAY_LIB_RPC_COORDINATOR_SERVICE_H_
#define MAINSTAY_LIB_RPC_COORDINATOR_SERVICE_H_

#include <atomic>
#include <memory>

#include "lib/coordinator/coordinator_interface.h"
#include "lib/rpc/api/token_authorizer.h"
#include "lib/rpc/call_parts.h"
#include "lib/rpc/verb_requests.h"
#include "mainstay/v1/coordinator.grpc.pb.h"

namespace mainstay::rpc {

inline constexpr int kMaxStreams = 256;

class CoordinatorService : public v1::Coordinator::CallbackService {
 public:
  CoordinatorService(CoordinatorInterface* api, TokenAuthorizer* tokens, Duration longest_call = kLongestCall)
      : api_(api), tokens_(tokens), longest_call_(longest_call) {}

  using Context = grpc::CallbackServerContext;
  using Reactor = grpc::ServerUnaryReactor;
  using Progress = grpc::ServerWriteReactor<v1::Progress>;
  Reactor* ListClusters(Context*, const v1::ListClustersRequest*, v1::ListClustersReply*) override;
  Reactor* GetCluster(Context*, const v1::GetClusterRequest*, v1::GetClusterReply*) override;
  grpc::ServerWriteReactor<v1::ClusterEvent>* WatchClusters(Context*,
                                                            const v1::WatchClustersRequest*) override;
  Reactor* History(Context*, const v1::HistoryRequest*, v1::HistoryReply*) override;
  Reactor* Why(Context*, const v1::CoordinatorWhyRequest*, v1::CoordinatorWhyReply*) override;
  Reactor* ListPlans(Context*, const v1::ListPlansRequest*, v1::ListPlansReply*) override;
  Progress* FollowPlan(Context*, const v1::FollowPlanRequest*) override;

  Reactor* CancelPlan(Context*, const v1::CancelPlanRequest*, v1::CancelPlanReply*) override;
#define MAINSTAY_SERVE(Verb, Method, Request)                                                         \
  Progress* Method(Context* context, const v1::Request* request) override {                           \
    return Change(context, request->cluster(), FromCoordinatorRequest(AdminVerb::k##Verb, *request)); \
  }
  MAINSTAY_COORDINATOR_VERBS(MAINSTAY_SERVE)
#undef MAINSTAY_SERVE

  grpc::ServerWriteReactor<v1::LogLine>* Logs(Context*, const v1::LogsRequest*) override;
  Reactor* GetConfig(Context*, const v1::GetConfigRequest*, v1::GetConfigReply*) override;
  Reactor* EditConfig(Context*, const v1::EditConfigRequest*, v1::EditConfigReply*) override;

  Reactor* ListBackups(Context*, const v1::ListBackupsRequest*, v1::ListBackupsReply*) override;

 private:
  template <typename Reply, typename Call>
  Reactor* Answer(Context* context, Reply* reply, Call call);
  Progress* Change(Context* context, const v1::ClusterRef& cluster, coordinator::PlanRequest ask);
  bool TakeStream();

  CoordinatorInterface* const api_;
  TokenAuthorizer* const tokens_;  // null: none
  const Duration longest_call_;
  const std::shared_ptr<std::atomic<int>> streams_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_COORDINATOR_SERVICE_H_
