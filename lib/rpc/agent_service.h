// The agent's gRPC service, mainstay.v1.Agent (callback API): calls between peers, status and admin requests.
// Only for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_AGENT_SERVICE_H_
#define MAINSTAY_LIB_RPC_AGENT_SERVICE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "lib/rpc/call_parts.h"
#include "lib/rpc/idempotency_cache.h"
#include "lib/rpc/server.h"
#include "lib/rpc/verb_requests.h"
#include "mainstay/v1/agent.grpc.pb.h"

namespace mainstay::rpc {

inline constexpr int kMaxWatchers = 32;

class AgentService : public v1::Agent::CallbackService {
 public:
  explicit AgentService(Server::Options options, Duration longest_call = kLongestCall);
  ~AgentService() override;

  using Context = grpc::CallbackServerContext;
  using Reactor = grpc::ServerUnaryReactor;
  Reactor* Report(Context*, const v1::PeerReport*, v1::PeerReport*) override;
  Reactor* Freeze(Context*, const v1::FreezeRequest*, v1::FreezeReply*) override;
  Reactor* Promise(Context*, const v1::PromiseRequest*, v1::PromiseReply*) override;
  Reactor* BrokerFacts(Context*, const v1::BrokerFactsRequest*, v1::BrokerFactsReply*) override;

  Reactor* GetStatus(Context*, const v1::StatusRequest*, v1::Status*) override;
  Reactor* Why(Context*, const v1::WhyRequest*, v1::WhyReply*) override;
  Reactor* ListMembers(Context*, const v1::ListMembersRequest*, v1::ListMembersReply*) override;
  grpc::ServerWriteReactor<v1::Status>* Watch(Context*, const v1::WatchRequest*) override;
  Reactor* TailLog(Context*, const v1::TailLogRequest*, v1::TailLogReply*) override;
  Reactor* GetSettings(Context*, const v1::SettingsRequest*, v1::SettingsReply*) override;
  Reactor* ReadBackups(Context*, const v1::ReadBackupsRequest*, v1::ReadBackupsReply*) override;

#define MAINSTAY_SERVE(Method, Request)                                                              \
  Reactor* Method(Context* context, const v1::Request* request, v1::AdminReply* reply) override {    \
    return Admin(context, FromAgentRequest(AdminVerb::k##Method, *request), request->meta(), reply); \
  }
  MAINSTAY_AGENT_VERBS(MAINSTAY_SERVE)
#undef MAINSTAY_SERVE

 private:
  // Serves a read-only method with a callback from Server::Options.
  template <typename Request, typename Reply>
  Reactor* Read(Context* context, const char* method, const Request* request, Reply* reply,
                const std::function<absl::StatusOr<Reply>(const Request&)>& answer);
  template <typename Asked, typename Request, typename Reply, typename Ask>
  Reactor* Peer(Context* context, const Request* request, Reply* reply, Ask ask);
  Reactor* Admin(Context* context, absl::StatusOr<AdminCommand> parsed, v1::RequestMeta meta,
                 v1::AdminReply* reply);
  void AuditRead(const Context& context, const char* method);
  void Submit(const AdminCommand& command, const std::string& method);

  // State shared with the loop's callbacks, which may run after the service is destroyed.
  struct Shared {
    IdempotencyCache answers;
    std::mutex mu;
    std::function<void(const CallRecord&)> audit;  // emptied when the service goes
    void Audit(const CallRecord& record);
  };

  const Server::Options options_;
  const Duration longest_call_;
  const std::shared_ptr<Shared> shared_;
  std::shared_ptr<std::atomic<int>> watchers_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_AGENT_SERVICE_H_
