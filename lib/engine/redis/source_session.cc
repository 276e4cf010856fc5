#include "lib/engine/redis/source_session.h"

#include <hiredis/hiredis.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/hiredis_reply.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxPem = 1 << 20;

absl::StatusOr<std::shared_ptr<SSL_CTX>> SourceTls(const SourceOptions& source) {
  if (source.ca.empty()) return nullptr;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string ca, ReadMountedFile(source.ca, kMaxPem));
  // An empty text would stand for the system's authorities.
  if (ca.empty()) return absl::FailedPreconditionError(absl::StrCat("source.ca, ", source.ca, ", is empty"));
  if (source.cert.empty()) return net::MakeClientContext(ca, "", "");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string cert, ReadMountedFile(source.cert, kMaxPem));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string key, ReadMountedFile(source.key, kMaxPem));
  return net::MakeClientContext(ca, cert, key);
}

// Not LoadPassword: this one is somebody else's choice, and the file may be a mounted Secret.
absl::StatusOr<std::string> SourcePassword(const std::string& path) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadSecretFile(path, kMaxPem));
  return text.substr(0, text.find_first_of("\r\n"));
}

}  // namespace

RespReader::RespReader() : reader_(redisReaderCreate(), &redisReaderFree) {}

absl::Status RespReader::Feed(const std::string& bytes) {
  fed_ += bytes.size();
  if (fed_ > kMaxInfoBytes || reader_ == nullptr ||
      redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK)
    return absl::ResourceExhaustedError("an answer is too long");
  return absl::OkStatus();
}

absl::StatusOr<std::optional<Reply>> RespReader::Next() {
  void* raw = nullptr;
  if (reader_ == nullptr || redisReaderGetReply(reader_.get(), &raw) != REDIS_OK)
    return absl::FailedPreconditionError("it does not speak Redis' protocol");
  if (raw == nullptr) return std::nullopt;
  fed_ = 0;
  Reply out = FromHiredis(static_cast<redisReply*>(raw));
  freeReplyObject(raw);
  return out;
}

absl::Status SourceSession::Checked(const net::IoStatus& io) {
  if (io.ok()) return absl::OkStatus();
  stream_.reset();
  if (io.io == net::Io::kTimeout) return absl::DeadlineExceededError(io.text);
  const bool tls = io.io == net::Io::kNotTrusted || io.io == net::Io::kTlsFailed;
  return tls ? absl::PermissionDeniedError(io.text) : absl::UnavailableError(io.text);
}

absl::Status SourceSession::Connect(const Options& options, const std::string& address, MonoTime deadline) {
  const SourceOptions& source = options.source;
  stream_.reset();
  const std::optional<HostPort> at = ParseHostPort(address);
  if (!at.has_value()) return absl::InvalidArgumentError("expected host:port");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password,
                            source.user.empty() ? DerivePassword(options.replication_password_file, kSiteUser)
                                                : SourcePassword(source.password_file));
  MAINSTAY_ASSIGN_OR_RETURN(const std::shared_ptr<SSL_CTX> tls, SourceTls(source));
  stream_ = std::make_unique<net::Stream>();
  reader_ = RespReader();
  MAINSTAY_RETURN_IF_ERROR(Checked(stream_->Connect(
      {.host = at->host, .port = at->port, .server_name = at->host, .any_name = source.any_name}, tls,
      deadline)));
  const absl::Status login =
      Call({"AUTH", source.user.empty() ? kSiteUser : source.user, password}, deadline).status();
  if (login.ok()) return login;
  stream_.reset();
  // A server that does not know the command repeats its arguments.
  if (RedisCode(login) == "ERR" && !IsOutOfConnections(login))
    return absl::UnauthenticatedError("it takes no user name with AUTH, as Redis does since 6.0");
  return login;
}

absl::Status SourceSession::WriteRaw(absl::string_view bytes, MonoTime deadline) {
  if (!open()) return absl::UnavailableError("not connected");
  bool sent = false;
  return Checked(stream_->Write(bytes, deadline, &sent));
}

absl::Status SourceSession::ReadRaw(std::string* out, MonoTime deadline) {
  if (!open()) return absl::UnavailableError("not connected");
  const net::IoStatus io = stream_->Read(out, deadline);
  return io.io == net::Io::kTimeout ? absl::OkStatus() : Checked(io);
}

absl::Status SourceSession::Send(const std::vector<Command>& commands, MonoTime deadline) {
  std::string bytes;
  for (const Command& command : commands) {
    absl::StrAppend(&bytes, "*", command.size(), "\r\n");
    for (const std::string& word : command) absl::StrAppend(&bytes, "$", word.size(), "\r\n", word, "\r\n");
  }
  return WriteRaw(bytes, deadline);
}

absl::StatusOr<Reply> SourceSession::Receive(MonoTime deadline) {
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(std::optional<Reply> reply, reader_.Next());
    if (reply.has_value()) return *std::move(reply);
    std::string bytes;
    MAINSTAY_RETURN_IF_ERROR(Checked(stream_->Read(&bytes, deadline)));
    MAINSTAY_RETURN_IF_ERROR(reader_.Feed(bytes));
  }
}

absl::StatusOr<std::vector<Reply>> SourceSession::CallAll(const std::vector<Command>& commands,
                                                          MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Send(commands, deadline));
  std::vector<Reply> out;
  while (out.size() < commands.size()) {
    absl::StatusOr<Reply> reply = Receive(deadline);
    if (!reply.ok()) {
      stream_.reset();
      return reply.status();
    }
    out.push_back(*std::move(reply));
  }
  return out;
}

absl::StatusOr<Reply> SourceSession::Call(const Command& command, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<Reply> replies, CallAll({command}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(replies[0]));
  return std::move(replies[0]);
}

absl::StatusOr<Info> SourceSession::FetchInfo(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, Call({"INFO"}, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(Info info, ParseInfo(reply.text));
  if (info.server.has_value() && info.server->mode == "sentinel")
    return absl::FailedPreconditionError("it is a Sentinel: name the servers that it watches instead");
  if (info.cluster_enabled.value_or(false))
    return absl::FailedPreconditionError("it is a node of a Redis Cluster, which cannot be a source");
  if (!info.server.has_value() || !info.replication.has_value())
    return absl::FailedPreconditionError("its INFO says nothing of replication");
  // It calls itself a primary at offset 0 meanwhile.
  if (info.persistence.value_or(PersistenceFacts{}).loading)
    return absl::FailedPreconditionError("it is loading its data");
  return info;
}

}  // namespace mainstay::engine::redis
