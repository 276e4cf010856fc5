// A connection to a Redis server, with or without TLS. No call blocks past its deadline, even if the server is
// stopped (SIGSTOP), busy or gone. A connection error closes it; Connect reopens it.
//
// Errors: Cancelled, DeadlineExceeded (the command may or may not have run), Unavailable (connection lost or
// refused), PermissionDenied (TLS failed, or the certificate is not trusted).
// An error reply becomes FailedPrecondition (Unauthenticated for a refused login) with the server's
// text; RedisCode(status) returns its first word.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CONNECTION_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CONNECTION_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/file.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/redis/hiredis_reply.h"
#include "lib/net/stream.h"

namespace mainstay::engine::redis {

// The first word of an error that the server answered ("LOADING"); "" when `status` is not one.
std::string RedisCode(const absl::Status& status);

// Whether the server refused the connection because it has reached maxclients.
bool IsOutOfConnections(const absl::Status& status);
// Whether it refused the login, or the user may not run the command.
bool IsDenied(const absl::Status& status);
// Whether one side rejected the other in TLS. A server that only hangs up may have reached maxclients.
bool IsTlsRejected(const absl::Status& status);

struct Endpoint {
  std::string path;  // unix socket; "" : host and port
  std::string host;  // an address or a name
  uint16_t port = 0;
  std::string user, password;              // "" : no login
  std::shared_ptr<SSL_CTX> tls = nullptr;  // null: plain text
  bool any_name = true;                    // the certificate need not name `host`
  size_t max_reply = SIZE_MAX;
};

using Command = std::vector<std::string>;

class Connection {
 public:
  explicit Connection(const Canceller* canceller) : canceller_(canceller) {}

  absl::Status Connect(const Endpoint& endpoint, MonoTime deadline);
  void Close();
  bool open() const { return stream_ != nullptr; }

  // One command and its answer; an error that the server answered becomes a status.
  absl::StatusOr<Reply> Call(const Command& command, MonoTime deadline);
  // Pipelines the commands and returns their replies in order, error replies included.
  absl::StatusOr<std::vector<Reply>> CallAll(const std::vector<Command>& commands, MonoTime deadline);

  // CallAll in two steps. Replies that Receive() does not get in time can be received later.
  absl::Status Send(const std::vector<Command>& commands, MonoTime deadline);
  absl::StatusOr<std::vector<Reply>> Receive(MonoTime deadline);
  size_t owed() const { return owed_; }  // outstanding replies
  // In place of Receive: at least one byte as it comes, for a replication stream.
  absl::StatusOr<size_t> ReadRaw(char* buffer, size_t size, MonoTime deadline);
  absl::Status WriteRaw(absl::string_view bytes, MonoTime deadline);

 private:
  absl::Status Broken(const net::IoStatus& io);
  absl::StatusOr<size_t> ReadSome(char* buffer, size_t size, MonoTime deadline);
  absl::StatusOr<Reply> Read(MonoTime deadline);

  const Canceller* canceller_;
  std::unique_ptr<net::Stream> stream_;
  RespReader reader_;
  std::vector<Reply> received_;  // by a Receive that timed out
  size_t owed_ = 0;
};

// The status of an error reply; OK for others.
absl::Status ToStatus(const Reply& reply);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CONNECTION_H_
