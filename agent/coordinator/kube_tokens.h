// Authenticates and authorizes users by their Kubernetes bearer tokens (RBAC). A TokenReview identifies the
// user; a SubjectAccessReview checks the verb "view", "operate" or "administer" on the resource
// clusters.mainstay.io, in one namespace or in all:
//
//   rules: [{apiGroups: [mainstay.io], resources: [clusters], verbs: [view, operate]}]
//
// Results are cached for Options::keep, so a revoked right lasts that long; refusals are cached for less. The
// cache holds at most Options::most users, keyed by the token's digest, never the token itself. Cache misses
// queue for one thread and get kResourceExhausted when the queue is full, so a flood of invalid tokens
// neither overloads the API server nor delays cached users.
//
// Thread rules: as rpc::TokenAuthorizer. The destructor answers all pending requests.
#ifndef MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_
#define MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/json.h"
#include "lib/base/time.h"
#include "lib/kube/object.h"
#include "lib/rpc/api/token_authorizer.h"

namespace mainstay::agent {

class KubeTokens : public rpc::TokenAuthorizer {
 public:
  struct Options {
    // POSTs a review; kube::Client::Create outside of tests. Called by one thread.
    std::function<kube::Result(const kube::Resource& where, const Json& review)> create;
    std::string ns;        // where rights are checked; "": in all namespaces
    std::string audience;  // required token audience; "": the API server's own
    Duration keep = std::chrono::seconds(30);
    Duration keep_refusal = std::chrono::seconds(5);
    size_t most = 1024;
    size_t queue = 64;
  };
  explicit KubeTokens(Options options);
  ~KubeTokens() override;

  // Answers pending requests and refuses new ones. Call it before destroying the gRPC server, which must
  // still exist when its calls are answered.
  void Stop();

  void Authorize(std::string token, std::string method, Done done) override;
  std::string NameOf(const std::string& token) override;

 private:
  struct TokenUser {
    absl::Status known;  // not OK: the token is invalid
    std::string name;
    Json user;  // status.user of the TokenReview
    MonoTime until;
    std::map<std::string, std::pair<absl::Status, MonoTime>> rights;  // by verb
  };
  // nullopt: not cached; ask the API server.
  std::optional<absl::Status> Cached(const std::string& digest, const std::string& verb, std::string* name);
  void Ask(const std::string& token, const std::string& digest, const std::string& verb, const Done& done);
  absl::StatusOr<TokenUser> Review(const std::string& token);
  absl::Status MayDo(const TokenUser& person, const std::string& verb);
  void Keep(const std::string& digest, TokenUser person);

  const Options options_;
  std::mutex mu_;
  std::map<std::string, TokenUser> people_;  // by digest
  bool stopped_ = false;                     // used only by the thread that calls Stop
  ThreadWorker worker_;                      // last, so that its thread ends first
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_
