#include "lib/engine/redis/connection.h"

#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/resp/writer.h"

namespace mainstay::engine::redis {
namespace {

constexpr char kPayload[] = "mainstay.redis/code";
constexpr char kHungUp[] = "mainstay.redis/hung-up";
constexpr char kCancelledText[] = "redis: the operation was cancelled";
constexpr char kNotConnected[] = "redis: not connected";

}  // namespace

// ---- errors ----

std::string RedisCode(const absl::Status& status) {
  const auto code = status.GetPayload(kPayload);
  return code.has_value() ? std::string(*code) : "";
}

bool IsOutOfConnections(const absl::Status& status) {
  return RedisCode(status) == "ERR" && absl::StrContains(status.message(), "max number of clients");
}

bool IsDenied(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || RedisCode(status) == "NOPERM";
}

bool IsTlsRejected(const absl::Status& status) {
  return absl::IsPermissionDenied(status) && !status.GetPayload(kHungUp).has_value();
}

absl::Status ToStatus(const Reply& reply) {
  if (!reply.is_error()) return absl::OkStatus();
  const std::string code(reply.ErrorCode());
  const bool login = code == "WRONGPASS" || code == "NOAUTH";
  absl::Status out(login ? absl::StatusCode::kUnauthenticated : absl::StatusCode::kFailedPrecondition,
                   absl::StrCat("redis answers: ", Cut(reply.text, 300)));
  out.SetPayload(kPayload, absl::Cord(code));
  return out;
}

// ---- Connection ----

void Connection::Close() {
  stream_.reset();
  received_.clear();
  owed_ = 0;
}

absl::Status Connection::Broken(const net::IoStatus& io) {
  Close();
  const bool tls = io.io == net::Io::kNotTrusted || io.io == net::Io::kTlsFailed;
  absl::Status out = tls ? absl::PermissionDeniedError(io.text) : io.status();
  if (io.transient) out.SetPayload(kHungUp, absl::Cord());
  return out;
}

absl::Status Connection::Connect(const Endpoint& e, MonoTime deadline) {
  Close();
  if (canceller_ != nullptr && canceller_->cancelled()) return absl::CancelledError(kCancelledText);
  reader_ = RespReader(e.max_reply);
  stream_ = std::make_unique<net::Stream>(canceller_ == nullptr ? -1 : canceller_->fd());
  const net::StreamTarget target{
      .host = e.host, .port = e.port, .server_name = e.host, .any_name = e.any_name, .ipv4_first = true};
  const net::IoStatus io =
      e.path.empty() ? stream_->Connect(target, e.tls, deadline) : stream_->ConnectUnix(e.path);
  if (!io.ok()) return Broken(io);
  if (e.user.empty()) return absl::OkStatus();
  const absl::Status login = Call({"AUTH", e.user, e.password}, deadline).status();
  if (!login.ok()) Close();
  return login;
}

// Only a timeout leaves the connection open. After a cancellation nobody would take the pending reply.
absl::StatusOr<size_t> Connection::ReadSome(char* buffer, size_t size, MonoTime deadline) {
  if (!open()) return absl::UnavailableError(kNotConnected);
  if (canceller_ != nullptr && canceller_->cancelled())
    return Broken({net::Io::kInterrupted, kCancelledText});
  const net::IoStatus io = stream_->ReadSome(buffer, &size, deadline);
  if (io.ok()) return size;
  return io.io == net::Io::kTimeout ? io.status() : Broken(io);
}

absl::StatusOr<Reply> Connection::Read(MonoTime deadline) {
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(std::optional<Reply> reply, reader_.Next());
    if (reply.has_value()) return *std::move(reply);
    char buffer[16384];
    MAINSTAY_ASSIGN_OR_RETURN(const size_t n, ReadSome(buffer, sizeof buffer, deadline));
    MAINSTAY_RETURN_IF_ERROR(reader_.Feed(absl::string_view(buffer, n)));
  }
}

absl::StatusOr<size_t> Connection::ReadRaw(char* buffer, size_t size, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(size_t have, ReadSome(buffer, size, deadline));
  // TLS gives one record at a time, and the recorder pauses after a small read. The next call meets an error again.
  for (size_t n = size - have; n > 0 && stream_->ReadSome(buffer + have, &n, BootClock().Now()).ok();
       n = size - have)
    have += n;
  return have;
}

// Any failure closes the connection, because a half-sent command cannot be resumed.
absl::Status Connection::WriteRaw(absl::string_view bytes, MonoTime deadline) {
  if (!open()) return absl::UnavailableError(kNotConnected);
  bool sent = false;
  const net::IoStatus io = stream_->Write(bytes, deadline, &sent);
  if (io.ok()) return absl::OkStatus();
  if (io.io != net::Io::kClosed) return Broken(io);
  // A server that refuses a connection says why and closes it, perhaps before the first command is sent.
  std::string line(256, 0);
  size_t size = line.size();
  const net::IoStatus last = stream_->ReadSome(line.data(), &size, BootClock().Now());
  line.resize(last.ok() ? size : 0);
  if (line.size() < 2 || line[0] != '-') return Broken(last.io == net::Io::kTlsFailed ? last : io);
  Close();
  return ToStatus({.kind = Reply::Kind::kError, .text = line.substr(1, line.find('\r') - 1), .items = {}});
}

absl::Status Connection::Send(const std::vector<Command>& commands, MonoTime deadline) {
  std::string bytes;
  for (const Command& command : commands) bytes += resp::EncodeCommand(command);
  MAINSTAY_RETURN_IF_ERROR(WriteRaw(bytes, deadline));
  owed_ += commands.size();
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Reply>> Connection::Receive(MonoTime deadline) {
  for (; owed_ > 0; --owed_) {
    absl::StatusOr<Reply> reply = Read(deadline);
    if (!reply.ok()) {
      if (!absl::IsDeadlineExceeded(reply.status())) Close();
      return reply.status();
    }
    received_.push_back(*std::move(reply));
  }
  return std::exchange(received_, {});
}

absl::StatusOr<std::vector<Reply>> Connection::CallAll(const std::vector<Command>& commands,
                                                       MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Send(commands, deadline));
  absl::StatusOr<std::vector<Reply>> replies = Receive(deadline);
  if (!replies.ok()) Close();  // a late reply would be mistaken for the next command's
  return replies;
}

absl::StatusOr<Reply> Connection::Call(const Command& command, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<Reply> replies, CallAll({command}, deadline));
  MAINSTAY_RETURN_IF_ERROR(ToStatus(replies[0]));
  return std::move(replies[0]);
}

}  // namespace mainstay::engine::redis
