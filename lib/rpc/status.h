// Converts errors between absl::Status and grpc::Status, whose codes have the same numbers. Only for lib/rpc:
// includes gRPC.
#ifndef MAINSTAY_LIB_RPC_STATUS_H_
#define MAINSTAY_LIB_RPC_STATUS_H_

#include <grpcpp/support/status.h>

#include <string>

#include "absl/status/status.h"

namespace mainstay::rpc {

grpc::Status ToGrpc(const absl::Status& status);
absl::Status FromGrpc(const grpc::Status& status);
// Shortens gRPC's nested connection errors ("failed to connect to all addresses; last error: UNKNOWN:
// ipv4:127.0.0.1:1: Failed to connect to remote host: Connection refused") to their last part. Other messages
// are returned unchanged.
std::string PlainMessage(const std::string& message);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_STATUS_H_
