#include "lib/store/route.h"

#include "absl/strings/match.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"

namespace mainstay::store {
namespace {

constexpr size_t kMaxCa = 1 << 20;

// An agent has several stores, and the system's authorities take much memory: they are loaded once.
absl::StatusOr<std::shared_ptr<SSL_CTX>> SystemContext() {
  static const auto* const shared = new auto(net::MakeClientContext("", "", ""));
  return *shared;
}

// Errors never quote the text: it may have a password.
absl::StatusOr<net::Url> ParseProxy(const std::string& text) {
  if (absl::StrContains(text, '@')) {
    return absl::InvalidArgumentError(
        "the proxy of the storage's URL has a user or a password, which is not supported; remove them, and "
        "let the proxy admit the members by their addresses");
  }
  absl::StatusOr<net::Url> url = net::ParseUrl(text);
  if (url.ok() && url->scheme == "http" && !url->host.empty() && url->port != 0 && url->path.size() <= 1 &&
      url->query.empty())
    return url;
  return absl::InvalidArgumentError(
      "the proxy of the storage's URL is invalid; write proxy=http://HOST:PORT");
}

}  // namespace

absl::StatusOr<Routes> Routes::Open(const std::string& ca_file, UrlSettings* settings) {
  Routes routes;
  routes.ca_file_ = ca_file;
  const bool given = settings->Has("proxy");
  const std::string proxy = settings->Take("proxy", "");
  if (given) {
    MAINSTAY_ASSIGN_OR_RETURN(routes.proxy_, ParseProxy(proxy));
  }
  return routes;
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> Routes::Context() const {
  if (ca_file_.empty()) return SystemContext();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string ca, ReadMountedFile(ca_file_, kMaxCa));
  return net::MakeClientContext(ca, "", "");
}

absl::StatusOr<Route> Routes::ToLocalService(const net::Url& server) const {
  Route route;
  if (server.scheme == "https") {
    MAINSTAY_ASSIGN_OR_RETURN(route.context, Context());
  }
  return route;
}

absl::StatusOr<Route> Routes::ToStorage(const net::Url& server) const {
  MAINSTAY_ASSIGN_OR_RETURN(Route route, ToLocalService(server));
  route.proxy = proxy_;
  return route;
}

absl::StatusOr<Route> Routes::ToTokenService() const {
  MAINSTAY_ASSIGN_OR_RETURN(const std::shared_ptr<SSL_CTX> context, Context());
  if (!ca_file_.empty()) {
    // If the system's CAs cannot be read, those of the file still work.
    if (const auto system = SystemContext(); system.ok())
      net::AddSystemAuthorities(context.get(), system->get());
  }
  return Route{context, proxy_};
}

}  // namespace mainstay::store
