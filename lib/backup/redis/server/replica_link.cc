#include "lib/backup/redis/server/replica_link.h"

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/backup/objects.h"
#include "lib/base/result.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/info/versions.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::backup::redis {

absl::StatusOr<Source> RouteTo(Source source, const std::string& data_dir) {
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::TlsRoutes routes, engine::redis::LoadTlsRoutes(data_dir));
  MAINSTAY_ASSIGN_OR_RETURN(source.tls_port, routes.PortFor({source.host, source.port}));
  if (source.tls_port != 0) source.tls = routes.files;
  return source;
}

absl::Status LogIn(const Source& source, const char* user, MonoTime deadline,
                   engine::redis::Connection* connection) {
  MAINSTAY_ASSIGN_OR_RETURN(std::string password, engine::redis::LoadPassword(source.password_file));
  engine::redis::Endpoint at{source.port == 0 ? source.host : "", source.host, source.port, user,
                             std::move(password)};
  if (source.tls_port != 0) {
    at.port = source.tls_port;
    MAINSTAY_ASSIGN_OR_RETURN(at.tls, engine::redis::MakeMemberContext(source.tls));
  }
  return connection->Connect(at, deadline);
}

absl::StatusOr<engine::redis::Info> FetchInfo(engine::redis::Connection* connection, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Reply reply, connection->Call({"INFO"}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(engine::redis::Info info, engine::redis::ParseInfo(reply.text));
  if (!info.server || !info.replication || !info.memory || !info.persistence || info.persistence->loading)
    return absl::UnavailableError("the server is still loading its data");
  return info;
}

absl::Status ReplicaLink::Connect(const Source& source, MonoTime deadline) {
  const absl::Status login = LogIn(source, engine::redis::kBackupUser, deadline, &connection_);
  if (absl::IsUnauthenticated(login))
    return absl::UnavailableError(absl::StrCat("the server at ", source.host, " does not admit the user ",
                                               engine::redis::kBackupUser,
                                               "; its agent creates that once it has backup.url"));
  MAINSTAY_RETURN_IF_ERROR(login);
  return RefreshInfo(deadline);
}

absl::StatusOr<int64_t> ReplicaLink::CountCalls(absl::string_view command, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Reply reply,
                            connection_.Call({"INFO", "commandstats"}, deadline));
  const std::string key = absl::StrCat("cmdstat_", command);
  absl::string_view text = "0";  // INFO leaves out a command that nobody has called
  MAINSTAY_RETURN_IF_ERROR(
      engine::redis::ForEachInfoLine(reply.text, [&](const engine::redis::InfoLine& line) {
        if (line.key == key) text = engine::redis::InfoField(line.value, "calls").value_or("");
      }));
  int64_t calls = 0;
  if (!absl::SimpleAtoi(text, &calls)) return absl::InternalError(absl::StrCat("INFO has no count in ", key));
  return calls;
}

absl::Status ReplicaLink::RefreshInfo(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(info_, FetchInfo(&connection_, deadline));
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReplicaLink::Psync(const std::string& replid, const std::string& offset,
                                               MonoTime deadline) {
  engine::redis::Command hello = {"REPLCONF", "ip-address", engine::redis::kBackupUser, "capa", "eof",
                                  "capa",     "psync2"};
  // Otherwise Valkey 9 writes an older format, and gives up at the first hash field with a lifetime.
  if (info_.server->valkey && engine::redis::ParseVersion(true, info_.server->version).major >= 8)
    hello.insert(hello.end(), {"version", info_.server->version});
  MAINSTAY_RETURN_IF_ERROR(connection_.Call(hello, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(connection_.Send({{"PSYNC", replid, offset}}, deadline));
  return ReadLine(deadline);
}

absl::Status ReplicaLink::Continue(const std::string& replid, uint64_t offset, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, Psync(replid, absl::StrCat(offset + 1), deadline));
  if (answer == "+CONTINUE " + replid) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the server does not continue its stream: ", answer));
}

absl::StatusOr<std::pair<std::string, uint64_t>> ReplicaLink::AskForSnapshot(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(connection_.Call({"REPLCONF", "rdb-only", "1"}, deadline).status());
  MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, Psync("?", "-1", deadline));
  const std::vector<std::string> words = absl::StrSplit(answer, ' ');
  uint64_t offset = 0;
  if (words.size() < 3 || words[0] != "+FULLRESYNC" || !IsReplicationId(words[1]) ||
      !absl::SimpleAtoi(words[2], &offset))
    return absl::UnavailableError(absl::StrCat("the server makes no snapshot: ", answer));
  return std::pair(words[1], offset);
}

absl::StatusOr<std::string> ReplicaLink::ReadLine(MonoTime deadline) {
  constexpr size_t kMaxLine = 512;
  std::string line;
  while (line.size() < kMaxLine) {
    MAINSTAY_ASSIGN_OR_RETURN(const absl::string_view byte, Read(1, deadline));
    if (byte == "\n" && !line.empty()) break;
    if (byte != "\n" && byte != "\r") line += byte[0];
  }
  return line;
}

absl::StatusOr<absl::string_view> ReplicaLink::Read(size_t most, MonoTime deadline) {
  buffer_.resize(256 << 10);
  const absl::StatusOr<size_t> n =
      connection_.ReadRaw(buffer_.data(), std::min(most, buffer_.size()), deadline);
  read_failed_ = !n.ok();
  if (read_failed_) return n.status();
  return absl::string_view(buffer_.data(), *n);
}

}  // namespace mainstay::backup::redis
