// People who are known by a token instead of a certificate: the seam between our servers (credentials.h, and
// whoever serves HTTP) and who can tell, agent/coordinator/kube_tokens.h.
//
// Thread rules: every method from any thread, at once. `done` comes once, on any thread, also when the judge
// ends. Errors: OK is "may"; kUnauthenticated (the token is nobody's), kPermissionDenied (of somebody who may
// not), kUnavailable and kResourceExhausted (nobody can tell now): the caller's answer as it is. A token is
// never in a message.
#ifndef MAINSTAY_LIB_RPC_PORT_TOKEN_AUTHORIZER_H_
#define MAINSTAY_LIB_RPC_PORT_TOKEN_AUTHORIZER_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace mainstay::rpc {

class TokenAuthorizer {
 public:
  virtual ~TokenAuthorizer() = default;
  using Done = std::function<void(const absl::Status& may, const std::string& name)>;
  // May whoever has `token` call `method` ("/mainstay.v1.Coordinator/Switchover", a row of rights.h)?
  virtual void Authorize(std::string token, std::string method, Done done) = 0;
  // Who that is, of somebody who was judged lately; "" otherwise.
  virtual std::string NameOf(const std::string& token) = 0;
};

// "Bearer x" -> "x"; "" for everything else.
std::string TokenOf(absl::string_view authorization);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_PORT_TOKEN_AUTHORIZER_H_
