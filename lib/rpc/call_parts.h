// Helpers for both gRPC services: call deadlines, the caller's name for the audit log, immediate replies.
// Only for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_CALL_PARTS_H_
#define MAINSTAY_LIB_RPC_CALL_PARTS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rpc/api/token_authorizer.h"

namespace mainstay::rpc {

// The caller's deadline on the own clock; an error when there is none or it is more than 10 minutes away.
absl::StatusOr<MonoTime> CallDeadline(grpc::CallbackServerContext* context);
// The caller's name from its certificate or token; "local" without TLS. `cluster` is this server's cluster,
// or "" on a coordinator.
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
