// Creates gRPC client channels with common settings: TLS, keepalive, reconnect backoff, message size. Only
// for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_CHANNEL_H_
#define MAINSTAY_LIB_RPC_CHANNEL_H_

#include <grpc/support/time.h>
#include <grpcpp/channel.h>

#include <cstdint>
#include <memory>
#include <string>

#include "lib/base/time.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::rpc {

inline constexpr int kMaxMessageBytes = 256 * 1024;

// Who enforces a call's deadline. With kCaller the caller cancels it by TryCancel, which avoids gRPC's timer:
// that wakes two threads for each call, answered or not.
enum class DeadlineBy : uint8_t { kGrpc, kCaller };
// `tls`: null for plaintext; unix sockets never use TLS (their file mode protects them).
// `name`: expected in the server's certificate; "": the peer_name of `tls`.
// `read_ahead`: unread bytes to buffer per stream; 0: gRPC's 64 KiB.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, TlsFiles* tls,
                                           DeadlineBy by = DeadlineBy::kGrpc, const std::string& name = "",
                                           int read_ahead = 0);
// For a coordinator with thousands of agents. With a small read-ahead, an overloaded coordinator does not
// buffer 64 KiB of stale statuses per agent: the agents wait, and then send their newest.
inline std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const TlsFor& tls) {
  const TlsTarget target = tls ? tls(address) : TlsTarget();
  return MakeChannel(address, target.files.get(), DeadlineBy::kGrpc, target.name, 4096);
}
// A deadline `d` from now on gRPC's monotonic clock: a step of the wall clock moves no call.
gpr_timespec DeadlineIn(Duration d);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_CHANNEL_H_
