// TLS at both ends of our connections, with certificates that change under way. Only for lib/rpc: includes gRPC.
//
// The server takes TLS 1.3 only. It asks TlsFiles at each handshake, without thread or timer; connections
// that exist go on. A client without a certificate of tls.ca is refused in the handshake. Before each call
// the table of rights.h is asked what the role in the certificate may: PERMISSION_DENIED, or UNIMPLEMENTED
// for a method without a row (health and reflection have theirs). The client checks chain and name of the
// server in the handshake; its channels are recreated when TlsMaterial::generation rose.
#ifndef MAINSTAY_LIB_RPC_CREDENTIALS_H_
#define MAINSTAY_LIB_RPC_CREDENTIALS_H_

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "lib/rpc/port/rights.h"
#include "lib/rpc/port/token_authorizer.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::rpc {

// Who a server takes for whom.
struct ServerAuth {
  std::shared_ptr<TlsFiles> files;  // kept as long as any handshake may ask
  std::string cluster;              // "" : a coordinator's (rights.h, Identify)
  std::string member_name;          // DNS name of members; "" : none
  // A call that was refused; any thread, must be quick. May be empty.
  std::function<void(const Caller& who, const std::string& method, const std::string& why)> refused;
  std::function<void()> busy;  // after each few hundred calls; any thread, must be quick. May be empty
  // Not null: callers without a certificate are asked for a
  // token ("authorization: Bearer ..."). Outlives the server.
  TokenAuthorizer* tokens = nullptr;
};
std::shared_ptr<grpc::ServerCredentials> ServerTls(ServerAuth auth);
std::shared_ptr<grpc::ChannelCredentials> ClientTls(const TlsMaterial& material);

// gRPC's own messages: through Log, at most one in ten seconds (a port scanner makes one with each try). The
// first caller wins; `quiet`: none at all, for a command line that says itself what went wrong.
void RouteGrpcLog(bool quiet);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_CREDENTIALS_H_
