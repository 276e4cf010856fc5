#include "agent/page/access.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/strings.h"
#include "lib/certs/authority.h"
#include "lib/rpc/api/address.h"
#include "lib/rpc/api/rights.h"

namespace mainstay::page {
namespace {

// "localhost:7480" -> "localhost", "[::1]:7480" -> "[::1]"
std::string HostOnly(const std::string& host) {
  const size_t bracket = host.find(']');
  const size_t colon = host.find(':', bracket == std::string::npos ? 0 : bracket);
  return host.substr(0, colon);
}

bool IsThisMachine(const std::string& host) { return rpc::IsLoopback(HostOnly(host)); }

absl::StatusOr<std::string> ByCertificate(const http::Request& request, const std::string& method) {
  rpc::Caller who = rpc::Identify(certs::ReadNames(request.client_cert), "", "");
  if (who.role == rpc::Role::kNone) return absl::PermissionDeniedError(who.problem);
  if (rpc::MayCall(who.role, method)) return std::move(who.name);
  return absl::PermissionDeniedError(absl::StrCat(Cut(who.name, 100), " is ", rpc::ToString(who.role),
                                                  " here; this needs the role ",
                                                  rpc::ToString(rpc::LeastRole(method))));
}

}  // namespace

Authorizer MakeAuthorizer(rpc::TokenAuthorizer* tokens) {
  return [tokens](const http::Request& request, const std::string& method, const Verdict& done) {
    if (request.peer == "unix:") return done("local");
    if (!request.tls) {
      const absl::Status here = CheckHost(request);
      return here.ok() ? done("local") : done(here);
    }
    if (!request.client_cert.empty()) return done(ByCertificate(request, method));
    std::string token = rpc::TokenOf(request.authorization);
    if (tokens == nullptr || token.empty())
      return done(absl::UnauthenticatedError(tokens == nullptr
                                                 ? "a client certificate is needed"
                                                 : "a client certificate or a token is needed"));
    tokens->Authorize(std::move(token), method, [done](const absl::Status& may, const std::string& name) {
      may.ok() ? done(name) : done(may);
    });
  };
}

absl::Status CheckHost(const http::Request& request) {
  if (!IsThisMachine(request.peer))
    return absl::PermissionDeniedError("plain HTTP is accepted only from this machine; use https");
  if (IsThisMachine(request.host)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat("this port answers to localhost, 127.0.0.1 and [::1] only, not to ",
                   request.host.empty() ? "a request without Host" : Cut(request.host, 100)));
}

absl::Status CheckIntent(const http::Request& request) {
  if (request.intent != "change")
    return absl::PermissionDeniedError("a change needs the header `X-Mainstay-Intent: change`");
  if (request.origin.empty()) return absl::OkStatus();
  absl::string_view from = request.origin;
  if (!absl::ConsumePrefix(&from, "https://")) absl::ConsumePrefix(&from, "http://");
  if (absl::EqualsIgnoreCase(from, request.host)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat("requested by a page of another site, ", Cut(request.origin, 100)));
}

}  // namespace mainstay::page
