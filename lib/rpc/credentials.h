// Mutual TLS for gRPC servers and clients, with certificate rotation and authorization of each call. Only for
// lib/rpc: includes gRPC.
//
// The server accepts only TLS 1.3. It asks TlsFiles at each handshake, without a thread or timer; existing
// connections are unaffected. Unless tokens are enabled, the handshake refuses clients without a certificate
// signed by tls.ca. Each call is checked against the table in rights.h and may fail with PERMISSION_DENIED,
// or UNIMPLEMENTED for an unlisted method (health and reflection are listed). Clients verify the server's
// chain and name; their channels are recreated when TlsMaterial::generation increases.
#ifndef MAINSTAY_LIB_RPC_CREDENTIALS_H_
#define MAINSTAY_LIB_RPC_CREDENTIALS_H_

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "lib/rpc/api/rights.h"
#include "lib/rpc/api/token_authorizer.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::rpc {

// How a server identifies and authorizes its callers.
struct ServerAuth {
  std::shared_ptr<TlsFiles> files;  // kept as long as any handshake may ask
  std::string cluster;              // "" : a coordinator's (rights.h, Identify)
  std::string member_name;          // DNS name of members; "" : none
  // A call that was refused; any thread, must be quick. May be empty.
  std::function<void(const Caller& who, const std::string& method, const std::string& why)> refused;
  std::function<void()> busy;  // after each few hundred calls; any thread, must be quick. May be empty
  // If set, callers without a certificate may send a token ("authorization: Bearer ..."). Must outlive the
  // server.
  TokenAuthorizer* tokens = nullptr;
};
std::shared_ptr<grpc::ServerCredentials> ServerTls(ServerAuth auth);
std::shared_ptr<grpc::ChannelCredentials> ClientTls(const TlsMaterial& material);

// Routes gRPC's errors through Log, at most one in ten seconds (a port scanner causes one per attempt). Only
// the first call has an effect. `quiet` drops them all, for the command line, which reports errors itself.
void RouteGrpcLog(bool quiet);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_CREDENTIALS_H_
