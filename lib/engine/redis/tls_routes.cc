#include "lib/engine/redis/tls_routes.h"

#include <openssl/ssl.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/base/write_if_changed.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxTlsFile = 1 << 20;

std::string RoutesPath(const std::string& data_dir) { return data_dir + ".mainstay.links.json"; }

}  // namespace

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeMemberContext(const ClientFiles& files) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string ca, ReadMountedFile(files.ca, kMaxTlsFile));
  // An empty text would stand for the system's CAs.
  if (ca.empty()) return absl::FailedPreconditionError(files.ca + " is empty");
  std::string cert, key;
  if (!files.key.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(cert, ReadMountedFile(files.cert, kMaxTlsFile));
    MAINSTAY_ASSIGN_OR_RETURN(key, ReadMountedFile(files.key, kMaxTlsFile));
  }
  MAINSTAY_ASSIGN_OR_RETURN(std::shared_ptr<SSL_CTX> context, net::MakeClientContext(ca, cert, key));
  X509_VERIFY_PARAM_clear_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  return context;
}

absl::Status Greet(const HostPort& at, const std::shared_ptr<SSL_CTX>& tls, const Canceller* canceller,
                   MonoTime deadline) {
  Connection session(canceller);
  MAINSTAY_RETURN_IF_ERROR(
      session.Connect({.host = at.host, .port = at.port, .tls = tls, .max_reply = 1024}, deadline));
  // In TLS 1.3 only an answer shows that the server took our certificate.
  return session.Call({"QUIT"}, deadline).status();
}

absl::StatusOr<uint16_t> TlsRoutes::PortFor(const HostPort& address) const {
  if (files.ca.empty() && !required) return 0;
  for (const auto& [name, route] : members)
    if (ParseHostPort(route.address) == address && (route.port != 0 || !required)) return route.port;
  return absl::UnavailableError(absl::StrCat("no TLS port of the server at ", address.host, " is known yet"));
}

absl::StatusOr<TlsRoutes> LoadTlsRoutes(const std::string& data_dir) {
  TlsRoutes out;
  const std::string path = RoutesPath(data_dir);
  const auto text = ReadFile(path, kMaxTlsFile);
  if (absl::IsNotFound(text.status())) return out;
  MAINSTAY_RETURN_IF_ERROR(text.status());
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(*text, kMaxTlsFile));
  const JsonView view(&json, path);
  MAINSTAY_ASSIGN_OR_RETURN(out.files.ca, view.String("ca", kMaxTlsFile));
  MAINSTAY_ASSIGN_OR_RETURN(out.files.cert, view.String("cert", kMaxTlsFile));
  MAINSTAY_ASSIGN_OR_RETURN(out.files.key, view.String("key", kMaxTlsFile));
  MAINSTAY_ASSIGN_OR_RETURN(out.required, view.Bool("required"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> members, view.Array("members", kMaxReplicas));
  for (const JsonView& member : members) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string name, member.String("name", kMaxTlsFile));
    TlsRoutes::Route& route = out.members[name];
    MAINSTAY_ASSIGN_OR_RETURN(route.address, member.String("address", kMaxTlsFile));
    MAINSTAY_ASSIGN_OR_RETURN(route.port, member.Uint("port", UINT16_MAX));
    MAINSTAY_ASSIGN_OR_RETURN(route.pinned, member.Uint("pinned", UINT16_MAX));
  }
  return out;
}

absl::Status SaveTlsRoutes(const std::string& data_dir, const TlsRoutes& routes) {
  OrderedJson json = {{"ca", routes.files.ca},
                      {"cert", routes.files.cert},
                      {"key", routes.files.key},
                      {"required", routes.required},
                      {"members", OrderedJson::array()}};
  for (const auto& [name, route] : routes.members)
    json["members"].push_back(
        {{"name", name}, {"address", route.address}, {"port", route.port}, {"pinned", route.pinned}});
  return WriteIfChanged(RoutesPath(data_dir), DumpJson(json) + "\n");
}

}  // namespace mainstay::engine::redis
