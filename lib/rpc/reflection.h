// Server reflection, v1 and v1alpha, from which grpcurl and its like learn the methods. Only for lib/rpc:
// includes gRPC.
//
// gRPC 1.51's own service has only v1alpha, cannot describe the health service, and takes a thread for each
// stream, which is too much to grant to every viewer. Here a stream holds one request or one reply.
#ifndef MAINSTAY_LIB_RPC_REFLECTION_H_
#define MAINSTAY_LIB_RPC_REFLECTION_H_

#include <grpcpp/generic/async_generic_service.h>

#include <string>
#include <utility>

namespace mainstay::rpc {

// Receives every call for which the server has no method, and refuses all but reflection's.
class ReflectionService : public grpc::CallbackGenericService {
 public:
  // `service`: what the server has besides health, such as "mainstay.v1.Agent".
  explicit ReflectionService(std::string service) : service_(std::move(service)) {}
  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* context) override;

 private:
  const std::string service_;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_REFLECTION_H_
