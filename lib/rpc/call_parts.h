// What the services' methods have in common. Only for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_CALL_PARTS_H_
#define MAINSTAY_LIB_RPC_CALL_PARTS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rpc/port/token_authorizer.h"

namespace mainstay::rpc {

// The caller's deadline on the own clock; an error when there is none or it is more than 10 minutes away.
absl::StatusOr<MonoTime> CallDeadline(grpc::CallbackServerContext* context);
// Who calls: the name in its certificate or of its token, "local" without TLS. `cluster`: of this server, ""
// : a coordinator's.
std::string Actor(const grpc::CallbackServerContext& context, const std::string& cluster,
                  TokenAuthorizer* tokens = nullptr);
// A call that is answered already.
grpc::ServerUnaryReactor* EndNow(const absl::Status& status);

// A stream that is refused.
template <typename Message>
grpc::ServerWriteReactor<Message>* RefuseStream(const grpc::Status& status) {
  class Refusal : public grpc::ServerWriteReactor<Message> {
   public:
    explicit Refusal(const grpc::Status& why) { this->Finish(why); }
    void OnDone() override { delete this; }
  };
  return new Refusal(status);
}

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_CALL_PARTS_H_
