// Authentication and authorization for the coordinator's web page, with CSRF and DNS rebinding protection. An
// Authorizer may answer on any thread.
#ifndef MAINSTAY_AGENT_PAGE_ACCESS_H_
#define MAINSTAY_AGENT_PAGE_ACCESS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/http/server.h"
#include "lib/rpc/api/token_authorizer.h"

namespace mainstay::page {

// Decides whether the sender of `request` may call `method`, a row of lib/rpc/api/rights.h. Calls `done`
// once, with the caller's name or the refusal.
using Verdict = std::function<void(absl::StatusOr<std::string> name)>;
using Authorizer = std::function<void(const http::Request& request, const std::string& method, Verdict done)>;

// Unix socket clients and local plaintext clients may do everything, as on the coordinator's admin socket.
// TLS clients need a certificate with a role for all clusters, or else a token that `tokens` accepts (null:
// tokens are disabled). Remote plaintext clients are refused.
Authorizer MakeAuthorizer(rpc::TokenAuthorizer* tokens);

// For plaintext requests: the peer and the Host header must be this machine, which prevents DNS rebinding.
absl::Status CheckHost(const http::Request& request);
// CSRF check for changes: the request must carry `X-Mainstay-Intent: change`, which a page of another site
// cannot add, and its Origin, if present, must be this server.
absl::Status CheckIntent(const http::Request& request);

}  // namespace mainstay::page

#endif  // MAINSTAY_AGENT_PAGE_ACCESS_H_
