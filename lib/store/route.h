// The trusted CAs and the HTTP proxy for connections to a backup storage and its token services.
#ifndef MAINSTAY_LIB_STORE_ROUTE_H_
#define MAINSTAY_LIB_STORE_ROUTE_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "lib/net/stream.h"
#include "lib/net/url.h"
#include "lib/store/url_settings.h"

namespace mainstay::store {

// Empty: directly and without TLS, as for a metadata service.
struct Route {
  std::shared_ptr<SSL_CTX> context;  // for https
  std::optional<net::Url> proxy;
};

class Routes {
 public:
  // Takes the setting `proxy`. `ca_file`: "" for the system's authorities.
  static absl::StatusOr<Routes> Open(const std::string& ca_file, UrlSettings* settings);

  // Through the proxy; `ca_file` replaces the system's authorities.
  absl::StatusOr<Route> ToStorage(const net::Url& server) const;
  // Through the proxy. Trusts both `ca_file` and the system's CAs, since a private storage may have a public
  // token service.
  absl::StatusOr<Route> ToTokenService() const;
  // To an agent on this machine, which no proxy can reach.
  absl::StatusOr<Route> ToLocalService(const net::Url& server) const;

 private:
  // A TLS context that trusts `ca_file`, or else the system's CAs.
  absl::StatusOr<std::shared_ptr<SSL_CTX>> Context() const;

  std::string ca_file_;
  std::optional<net::Url> proxy_;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_ROUTE_H_
