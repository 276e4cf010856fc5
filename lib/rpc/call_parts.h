// Helpers for both gRPC services: the deadline and the id that a caller may leave out, the caller's name for
// the audit log, immediate replies. Only for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_CALL_PARTS_H_
#define MAINSTAY_LIB_RPC_CALL_PARTS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/rpc/api/token_authorizer.h"
#include "lib/rpc/unary_call.h"

namespace mainstay::rpc {

inline constexpr Duration kLongestCall = std::chrono::minutes(10);

struct PendingCall {
  std::shared_ptr<UnaryCall> call;
  MonoTime deadline;  // on the own clock
};
// A call that is answered later. Its deadline is the caller's, but at most `longest` away, also if the caller
// gives none. A caller cancels the call at its own deadline; at ours the server ends it.
PendingCall BeginCall(const grpc::CallbackServerContext& context, Duration longest);
// `given`, or a new id if that is empty. The caller learns a new one from the header mainstay-request-id, so
// also if the call fails or its reply has no field for it.
std::string RequestId(grpc::CallbackServerContext* context, const std::string& given);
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
