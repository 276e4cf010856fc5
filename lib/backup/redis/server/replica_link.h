// Poses as a replica, to get a server's replication stream or a snapshot. It announces only `eof` and `psync2`,
// so neither Redis' RDB channel nor Valkey's dual channel is used.
//
// Errors: as Connection; after one other than Read's timeout, only Connect.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_SERVER_REPLICA_LINK_H_
#define MAINSTAY_LIB_BACKUP_REDIS_SERVER_REPLICA_LINK_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "lib/engine/redis/connection.h"
#include "lib/engine/redis/info/info.h"
#include "lib/engine/redis/tls_routes.h"

namespace mainstay::backup::redis {

// A server, and the file with the password of Mainstay's user there.
struct Source {
  std::string host;   // or the path of a unix socket
  uint16_t port = 0;  // 0: a socket
  std::string password_file;
  uint16_t tls_port = 0;  // in place of `port`; 0: plain text
  engine::redis::ClientFiles tls = {};

  friend bool operator==(const Source&, const Source&) = default;
};
// Another member's server, as the engine of `data_dir` reaches it.
absl::StatusOr<Source> RouteTo(Source source, const std::string& data_dir);
absl::Status LogIn(const Source& source, const char* user, MonoTime deadline,
                   engine::redis::Connection* connection);
// With all the usual sections, of a server that has loaded its data.
absl::StatusOr<engine::redis::Info> FetchInfo(engine::redis::Connection* connection, MonoTime deadline);

class ReplicaLink {
 public:
  explicit ReplicaLink(const engine::Canceller* canceller) : connection_(canceller) {}

  // The server is only asked for its state so far. A promotion ends the connection (promote.cc).
  absl::Status Connect(const Source& source, MonoTime deadline);
  const engine::redis::Info& info() const { return info_; }
  absl::Status RefreshInfo(MonoTime deadline);
  absl::StatusOr<int64_t> CountCalls(absl::string_view command, MonoTime deadline);  // in lower case
  void Close() { connection_.Close(); }

  // Then one of these two. `offset` must be in the server's backlog.
  absl::Status Continue(const std::string& replid, uint64_t offset, MonoTime deadline);
  // Returns the snapshot's replication id and offset.
  absl::StatusOr<std::pair<std::string, uint64_t>> AskForSnapshot(MonoTime deadline);

  absl::StatusOr<std::string> ReadLine(MonoTime deadline);  // skips the empty ones that keep the link alive
  absl::StatusOr<absl::string_view> Read(size_t most, MonoTime deadline);  // valid until the next call
  bool read_failed() const { return read_failed_; }                        // the last one, also after Close
  // Keeps the link alive. Always offset 0, so that no WAIT takes this for a copy of a write.
  absl::Status Acknowledge(MonoTime deadline) {
    return connection_.Send({{"REPLCONF", "ACK", "0"}}, deadline);
  }

 private:
  absl::StatusOr<std::string> Psync(const std::string& replid, const std::string& offset, MonoTime deadline);

  engine::redis::Connection connection_;
  engine::redis::Info info_;
  std::string buffer_;
  bool read_failed_ = false;
};

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_SERVER_REPLICA_LINK_H_
