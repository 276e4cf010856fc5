// A connection to a server of the outside source. Unlike Connection it speaks TLS, and verifies the certificate.
//
// Errors: as Connection's. A certificate that is not trusted, and a failed handshake, are PermissionDenied.
// Thread rules: one thread at a time.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SESSION_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SESSION_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/redis/conf/options.h"
#include "lib/engine/redis/connection.h"
#include "lib/engine/redis/info/info.h"
#include "lib/net/stream.h"

struct redisReader;

namespace mainstay::engine::redis {

// Splits bytes into replies, or into the commands of a client.
class RespReader {
 public:
  RespReader();
  absl::Status Feed(const std::string& bytes);  // fails if one message grows too long
  absl::StatusOr<std::optional<Reply>> Next();  // nullopt: more bytes are needed

 private:
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
  size_t fed_ = 0;  // since the last message
};

class SourceSession {
 public:
  // Reads the password and the certificates anew each time, and logs in.
  absl::Status Connect(const Options& options, const std::string& address, MonoTime deadline);
  bool open() const { return stream_ != nullptr; }

  // Error replies are among the results of CallAll. Any other failure closes the session.
  absl::StatusOr<std::vector<Reply>> CallAll(const std::vector<Command>& commands, MonoTime deadline);
  absl::StatusOr<Reply> Call(const Command& command, MonoTime deadline);
  absl::StatusOr<Info> FetchInfo(MonoTime deadline);  // with the sections server and replication at least

  // For the replication stream. ReadRaw appends nothing if nothing came until the deadline.
  absl::Status Send(const std::vector<Command>& commands, MonoTime deadline);
  absl::Status WriteRaw(absl::string_view bytes, MonoTime deadline);
  absl::Status ReadRaw(std::string* out, MonoTime deadline);

 private:
  absl::StatusOr<Reply> Receive(MonoTime deadline);
  absl::Status Checked(const net::IoStatus& io);

  std::unique_ptr<net::Stream> stream_;
  RespReader reader_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SESSION_H_
