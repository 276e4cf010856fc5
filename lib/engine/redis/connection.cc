#include "lib/engine/redis/connection.h"

#include <hiredis/hiredis.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/redis/hiredis_reply.h"
#include "lib/net/resolve.h"

namespace mainstay::engine::redis {
namespace {

constexpr char kPayload[] = "mainstay.redis/code";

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

Connection::~Connection() { Close(); }

void Connection::Close() {
  if (context_ != nullptr) redisFree(context_);
  context_ = nullptr;
  owed_ = 0;
}

void Connection::Swap(Connection* other) {
  std::swap(context_, other->context_);
  std::swap(owed_, other->owed_);
  std::swap(name_, other->name_);
}

// A server that refuses a connection says why and closes it, perhaps before the first command is sent.
absl::Status Connection::SendFailed() {
  char buffer[256];
  const ssize_t n = recv(context_->fd, buffer, sizeof buffer, MSG_DONTWAIT);
  if (n < 2 || buffer[0] != '-') return Broken("sending");
  Close();
  const absl::string_view line(buffer + 1, static_cast<size_t>(n) - 1);
  return ToStatus(
      {.kind = Reply::Kind::kError, .text = std::string(line.substr(0, line.find('\r'))), .items = {}});
}

absl::Status Connection::Broken(const char* doing) {
  const std::string why = context_ == nullptr        ? "not connected"
                          : context_->errstr[0] != 0 ? context_->errstr
                                                     : "connection lost";
  Close();
  return absl::UnavailableError(absl::StrCat("redis at ", name_, ": ", doing, ": ", why));
}

absl::Status Connection::Wait(bool to_write, MonoTime deadline) {
  for (;;) {
    if (canceller_ != nullptr && canceller_->cancelled()) {
      Close();  // a pending reply may still arrive, so the connection cannot be reused
      return absl::CancelledError("redis: the operation was cancelled");
    }
    pollfd fds[2] = {{context_->fd, static_cast<short>(to_write ? POLLOUT : POLLIN), 0},
                     {canceller_ == nullptr ? -1 : canceller_->fd(), POLLIN, 0}};
    const int n = poll(fds, 2, PollMillis(deadline));
    if (n < 0 && errno != EINTR) return Broken("poll");
    if (n > 0 && fds[0].revents != 0) return absl::OkStatus();
    if (BootClock().Now() >= deadline) {
      if (to_write) Close();  // a half-sent command cannot be resumed
      return absl::DeadlineExceededError(absl::StrCat("redis at ", name_, ": no answer in time"));
    }
  }
}

absl::Status Connection::Open(redisContext* context, MonoTime deadline) {
  context_ = context;
  if (context_ == nullptr) return absl::ResourceExhaustedError("redis: out of memory");
  if (context_->err != 0) return Broken("connecting");
  MAINSTAY_RETURN_IF_ERROR(Wait(true, deadline));
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) {
    Close();
    return absl::UnavailableError(absl::StrCat("redis at ", name_, ": connecting: ", strerror(error)));
  }
  return absl::OkStatus();
}

// Resolves the name here, because hiredis would do it without a deadline.
absl::Status Connection::OpenByName(const Endpoint& e, MonoTime deadline) {
  std::vector<net::Address> found;
  const net::IoStatus looked_up = net::Resolve(e.host, e.port, deadline, &found);
  if (!looked_up.ok()) return absl::UnavailableError(absl::StrCat("redis at ", name_, ": ", looked_up.text));
  std::stable_partition(found.begin(), found.end(),
                        [](const net::Address& a) { return a.storage.ss_family == AF_INET; });
  absl::Status opened = absl::UnavailableError(absl::StrCat("redis at ", name_, ": no address"));
  for (const net::Address& a : found) {
    char host[NI_MAXHOST];
    if (getnameinfo(reinterpret_cast<const sockaddr*>(&a.storage), a.length, host, sizeof host, nullptr, 0,
                    NI_NUMERICHOST) != 0)
      continue;
    opened = Open(redisConnectNonBlock(host, e.port), deadline);
    if (!absl::IsUnavailable(opened)) return opened;
  }
  return opened;
}

absl::Status Connection::Connect(const Endpoint& e, MonoTime deadline) {
  Close();
  name_ = e.path.empty() ? absl::StrCat(e.host, ":", e.port) : e.path;
  MAINSTAY_RETURN_IF_ERROR(e.path.empty() ? OpenByName(e, deadline)
                                          : Open(redisConnectUnixNonBlock(e.path.c_str()), deadline));
  if (e.user.empty()) return absl::OkStatus();
  const absl::Status login = Call({"AUTH", e.user, e.password}, deadline).status();
  if (!login.ok()) Close();
  return login;
}

absl::Status Connection::Flush(MonoTime deadline) {
  int done = 0;
  while (done == 0) {
    if (redisBufferWrite(context_, &done) != REDIS_OK) return SendFailed();
    if (done == 0) MAINSTAY_RETURN_IF_ERROR(Wait(true, deadline));
  }
  return absl::OkStatus();
}

absl::StatusOr<Reply> Connection::Read(MonoTime deadline) {
  for (;;) {
    void* raw = nullptr;
    if (redisGetReplyFromReader(context_, &raw) != REDIS_OK) return Broken("reading");
    if (raw != nullptr) {
      const auto* reply = static_cast<redisReply*>(raw);
      Reply out = FromHiredis(reply);
      freeReplyObject(raw);
      return out;
    }
    MAINSTAY_RETURN_IF_ERROR(Wait(false, deadline));
    if (redisBufferRead(context_) != REDIS_OK) return Broken("reading");
  }
}

absl::StatusOr<size_t> Connection::ReadRaw(char* buffer, size_t size, MonoTime deadline) {
  while (open()) {
    MAINSTAY_RETURN_IF_ERROR(Wait(false, deadline));
    const ssize_t n = recv(context_->fd, buffer, size, 0);
    if (n > 0) return static_cast<size_t>(n);
    if (n == 0 || (errno != EAGAIN && errno != EINTR)) break;
  }
  return Broken("reading");
}

absl::Status Connection::Send(const std::vector<Command>& commands, MonoTime deadline) {
  if (context_ == nullptr) return absl::UnavailableError("redis: not connected");
  for (const Command& command : commands) {
    std::vector<const char*> words;
    std::vector<size_t> sizes;
    for (const std::string& word : command) {
      words.push_back(word.data());
      sizes.push_back(word.size());
    }
    if (redisAppendCommandArgv(context_, static_cast<int>(words.size()), words.data(), sizes.data()) !=
        REDIS_OK)
      return Broken("sending");
  }
  owed_ += commands.size();
  return Flush(deadline);
}

absl::StatusOr<std::vector<Reply>> Connection::Receive(MonoTime deadline) {
  std::vector<Reply> out;
  while (owed_ > 0) {
    MAINSTAY_ASSIGN_OR_RETURN(Reply reply, Read(deadline));
    out.push_back(std::move(reply));
    --owed_;
  }
  return out;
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
