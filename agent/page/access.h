// Who asks the page for something, and whether he may. Thread rules: an Authorizer answers on any thread.
#ifndef MAINSTAY_AGENT_PAGE_ACCESS_H_
#define MAINSTAY_AGENT_PAGE_ACCESS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/http/server.h"
#include "lib/rpc/port/token_authorizer.h"

namespace mainstay::page {

// May whoever sent `request` call `method`, a row of
// lib/rpc/port/rights.h? `done` comes once: his name, or why not.
using Verdict = std::function<void(absl::StatusOr<std::string> name)>;
using Authorizer = std::function<void(const http::Request& request, const std::string& method, Verdict done)>;

// In this order: a unix socket, and this machine in plaintext, as the coordinator's own socket: everything.
// By TLS a client certificate with a role for all clusters, else a token that `tokens` (null: none are taken)
// knows. Plaintext from elsewhere: nothing.
Authorizer MakeAuthorizer(rpc::TokenAuthorizer* tokens);

// Of a request in plaintext: Host must name this machine, so
// that no name of a stranger's site leads here (DNS rebinding).
absl::Status CheckHost(const http::Request& request);
// Of a request that changes something: it carries `X-Mainstay-Intent: change`, which a page of another site
// cannot add, and its Origin, when it has one, is this server.
absl::Status CheckIntent(const http::Request& request);

}  // namespace mainstay::page

#endif  // MAINSTAY_AGENT_PAGE_ACCESS_H_
