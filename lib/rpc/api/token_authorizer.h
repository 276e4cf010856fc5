// Interface for authorizing users by bearer token instead of a certificate. The gRPC (credentials.h) and HTTP
// servers call it; agent/coordinator/kube_tokens.h implements it.
//
// Thread rules: methods may be called from any thread and return at once. `done` runs once, on any thread,
// also at shutdown. Results, to be passed to the caller unchanged: OK (allowed), kUnauthenticated (invalid
// token), kPermissionDenied (valid token without the right), kUnavailable and kResourceExhausted (cannot be
// checked now). Messages never contain a token.
#ifndef MAINSTAY_LIB_RPC_API_TOKEN_AUTHORIZER_H_
#define MAINSTAY_LIB_RPC_API_TOKEN_AUTHORIZER_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay::rpc {

class TokenAuthorizer {
 public:
  virtual ~TokenAuthorizer() = default;
  using Done = std::function<void(const absl::Status& may, const std::string& name)>;
  // May the holder of `token` call `method` ("/mainstay.v1.Coordinator/Switchover", a row of rights.h)?
  virtual void Authorize(std::string token, std::string method, Done done) = 0;
  // The user name of a recently authorized token; "" otherwise.
  virtual std::string NameOf(const std::string& token) = 0;
};

// "Bearer x" -> "x"; "" for everything else.
std::string TokenOf(absl::string_view authorization);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_API_TOKEN_AUTHORIZER_H_
