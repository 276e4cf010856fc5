// Authentication of HTTP requests that change something.
//
// In this order: an address outside http.allow gets 403. Over a unix socket (its file mode protects it)
// everything may be done, with a client certificate what its role may over gRPC (lib/rpc/port/rights.h). Then
// http.user and its password, compared in constant time (401 when missing or wrong), is an administrator;
// with http.tls only by TLS or from this machine (403). Nothing configured: 403.
//
// Errors: FailedPrecondition and others name the password's file. Thread rules: loop only.
#ifndef MAINSTAY_AGENT_HTTP_ACCESS_H_
#define MAINSTAY_AGENT_HTTP_ACCESS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "agent/config/allow_list.h"
#include "agent/config/config.h"
#include "lib/http/server.h"
#include "lib/rpc/port/rights.h"

namespace mainstay::agent {

struct HttpActor {
  std::string name;   // certificate's name, user, or "local"
  std::string authn;  // mtls | basic | local
  rpc::Role role = rpc::Role::kNone;
};

class HttpAccess {
 public:
  // Reads the password's file. On an error what was in force stays in force.
  absl::Status Configure(const Config& config);
  // Absent: it may, and *actor says who it is.
  std::optional<http::Response> Refuse(const http::Request& request, HttpActor* actor) const;

 private:
  bool Knows(const std::string& authorization) const;

  std::string cluster_, member_name_;
  std::vector<Network> allow_;
  std::string user_;
  std::string secret_;  // "user:password"
  bool tls_ = false;
};

// Of a file that holds a password and nothing else but a last line break.
absl::StatusOr<std::string> ReadPasswordFile(const std::string& path);
// Takes as long for every wrong secret of one length.
bool SameSecret(const std::string& given, const std::string& secret);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_ACCESS_H_
