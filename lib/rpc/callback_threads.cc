#include "lib/rpc/callback_threads.h"

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>

#include <future>
#include <memory>

namespace mainstay::rpc {

void KeepCallbackThreads() {
  // A channel acquires its reference to the queue at its first call. Without credentials this one fails each
  // call at once and never connects. It is never destroyed, but stays reachable, so leak checkers accept it.
  static const auto* const keeper = [] {
    auto* channel = new std::shared_ptr<grpc::Channel>(grpc::CreateChannel("", nullptr));
    grpc::GenericStub stub(*channel);
    grpc::ClientContext context;
    const grpc::Slice nothing;
    grpc::ByteBuffer request(&nothing, 1), reply;
    std::promise<void> failed;
    stub.UnaryCall(&context, "/mainstay/Keep", grpc::StubOptions(), &request, &reply,
                   [&failed](const grpc::Status&) { failed.set_value(); });
    failed.get_future().wait();
    return channel;
  }();
  (void)keeper;
}

}  // namespace mainstay::rpc
