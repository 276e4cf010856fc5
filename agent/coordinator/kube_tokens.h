// Kubernetes' users by their tokens: a TokenReview says who it is, a SubjectAccessReview whether that one may
// "view", "operate" or "administer" the resource clusters.mainstay.io, in one namespace or everywhere:
//
//   rules: [{apiGroups: [mainstay.io], resources: [clusters], verbs: [view, operate]}]
//
// Answers are kept for Options::keep (a right that was taken away ends then), refusals shorter; at most
// Options::most people, known by the digest of their token: the token itself is not kept. A user who is known
// costs nothing; others wait in a queue for one thread, and are refused (kResourceExhausted) when it is full,
// so that a flood of invented tokens reaches neither the API server's limits nor those who were let in.
//
// Thread rules: as rpc::TokenAuthorizer. The destructor answers whoever waits.
#ifndef MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_
#define MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "agent/driver/worker.h"
#include "lib/base/json.h"
#include "lib/base/time.h"
#include "lib/kube/object.h"
#include "lib/rpc/port/token_authorizer.h"

namespace mainstay::agent {

class KubeTokens : public rpc::TokenAuthorizer {
 public:
  struct Options {
    // POSTs a review; kube::Client::Create outside of tests. Called by one thread.
    std::function<kube::Result(const kube::Resource& where, const Json& review)> create;
    std::string ns;        // of the rights; "" : those for all namespaces
    std::string audience;  // that tokens must be for; "" : the API server's own
    Duration keep = std::chrono::seconds(30);
    Duration keep_refusal = std::chrono::seconds(5);
    size_t most = 1024;
    size_t queue = 64;
  };
  explicit KubeTokens(Options options);
  ~KubeTokens() override;

  // Answers whoever waits, and refuses from then on. Before the server that asks is gone: gRPC wants its
  // answers while it lives.
  void Stop();

  void Authorize(std::string token, std::string method, Done done) override;
  std::string NameOf(const std::string& token) override;

 private:
  struct TokenUser {
    absl::Status known;  // not OK: the token is nobody's
    std::string name;
    Json user;  // as the TokenReview told it
    MonoTime until;
    std::map<std::string, std::pair<absl::Status, MonoTime>> rights;  // by verb
  };
  // Absent: it has to be asked.
  std::optional<absl::Status> Cached(const std::string& digest, const std::string& verb, std::string* name);
  void Ask(const std::string& token, const std::string& digest, const std::string& verb, const Done& done);
  absl::StatusOr<TokenUser> Review(const std::string& token);
  absl::Status MayDo(const TokenUser& person, const std::string& verb);
  void Keep(const std::string& digest, TokenUser person);

  const Options options_;
  std::mutex mu_;
  std::map<std::string, TokenUser> people_;  // by digest
  bool stopped_ = false;                     // of whoever calls Stop
  ThreadWorker worker_;                      // last: its thread ends before the rest goes
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_KUBE_TOKENS_H_
