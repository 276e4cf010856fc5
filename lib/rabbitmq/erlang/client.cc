#include "lib/rabbitmq/erlang/client.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/net/resolve.h"
#include "lib/rabbitmq/erlang/cookie.h"

namespace mainstay::erlang {
namespace {

constexpr absl::string_view kTick("\0\0\0\0", 4);

absl::Status Named(const absl::Status& status, absl::string_view who) {
  return absl::Status(status.code(), absl::StrCat(who, ": ", status.message()));
}

}  // namespace

std::string MakeSelf(absl::string_view node) {
  const size_t at = node.find('@');
  return absl::StrCat("mainstay-", RandomHex(4), "@",
                      at == absl::string_view::npos ? absl::string_view("localhost") : node.substr(at + 1));
}

Client::Client(ClientOptions options) : options_(std::move(options)) {}

absl::Status Client::Connect(Duration deadline) {
  link_.reset();
  const absl::Status status = TryConnect(BootClock().Now() + deadline);
  // If the node missed the end of our last connection (it was frozen, or packets were lost), it keeps our
  // name for up to 75 s. Use a new name.
  if (absl::IsAlreadyExists(status)) options_.self = MakeSelf(options_.node);
  return status.ok() ? status : Named(status, absl::StrCat(options_.node, ", connecting"));
}

absl::Status Client::TryConnect(MonoTime deadline) {
  const absl::StatusOr<std::string> cookie = ReadCookie(options_.cookie_file);
  if (const auto home = ReadCookie(options_.home_cookie_file);
      home.ok() && !(cookie.ok() && *cookie == *home)) {
    absl::Status status = ConnectWith(*home, deadline);
    if (!absl::IsUnauthenticated(status)) return status;
  }
  MAINSTAY_RETURN_IF_ERROR(cookie.status());
  return ConnectWith(*cookie, deadline);
}

absl::Status Client::ConnectWith(const std::string& cookie, MonoTime deadline) {
  Route route{options_.address, nullptr};
  if (options_.route) {
    MAINSTAY_ASSIGN_OR_RETURN(route, options_.route());
  }
  MAINSTAY_ASSIGN_OR_RETURN(const std::string host, net::NumericHost(route.address));
  uint16_t port = options_.port;
  if (port == 0) {
    const absl::string_view alive = absl::string_view(options_.node).substr(0, options_.node.find('@'));
    MAINSTAY_ASSIGN_OR_RETURN(port, AskEpmd(host, options_.epmd_port, alive, deadline));
  }
  MAINSTAY_ASSIGN_OR_RETURN(link_, Link::Open(host, port, {.node = options_.node, .self = options_.self},
                                              cookie, deadline, route.tls));
  return absl::OkStatus();
}

absl::StatusOr<Term> Client::Call(absl::string_view module, absl::string_view function,
                                  std::vector<Term> arguments, Duration deadline) {
  const std::string who = absl::StrCat(options_.node, ", ", module, ":", function, "/", arguments.size());
  auto answer = TryCall(module, function, std::move(arguments), BootClock().Now() + deadline);
  if (!answer.ok()) {
    // The stream may be in mid-frame and the node may be gone, so the next call needs a new connection.
    link_.reset();
    return Named(answer.status(), who);
  }
  answer = ToResult(*std::move(answer));
  return answer.ok() ? std::move(answer) : Named(answer.status(), who);
}

absl::StatusOr<Term> Client::TryCall(absl::string_view module, absl::string_view function,
                                     std::vector<Term> arguments, MonoTime deadline) {
  if (link_ == nullptr) return absl::UnavailableError("not connected");
  MAINSTAY_RETURN_IF_ERROR(Drain(deadline));
  const Term self = link_->NewPid();
  const std::string call = EncodeCall(self, module, function, std::move(arguments));
  MAINSTAY_RETURN_IF_ERROR(link_->Write(call, deadline));
  auto answer = Await(self, deadline);
  if (!absl::IsUnavailable(answer.status())) return answer;
  return absl::UnknownError(absl::StrCat("the connection closed before the answer; the call may have run: ",
                                         answer.status().message()));
}

absl::StatusOr<Term> Client::Await(const Term& self, MonoTime deadline) {
  while (true) {
    // Also when the node sends much that is not the answer.
    if (BootClock().Now() >= deadline) return absl::DeadlineExceededError("no answer in time");
    MAINSTAY_ASSIGN_OR_RETURN(const std::string frame, ReadFrame(deadline));
    if (frame.empty()) continue;
    MAINSTAY_ASSIGN_OR_RETURN(std::optional<Term> message, DecodeMessage(frame, self));
    if (message.has_value()) return *std::move(message);
  }
}

// Empty: a tick, which is answered.
absl::StatusOr<std::string> Client::ReadFrame(MonoTime deadline) {
  unsigned char head[4];
  MAINSTAY_RETURN_IF_ERROR(
      link_->stream().ReadAll(reinterpret_cast<char*>(head), sizeof head, deadline).status());
  const size_t size = static_cast<size_t>(head[0]) << 24 | head[1] << 16 | head[2] << 8 | head[3];
  if (size == 0) {
    MAINSTAY_RETURN_IF_ERROR(link_->Write(kTick, deadline));
    return std::string();
  }
  if (size > options_.max_answer)
    return absl::ResourceExhaustedError(
        absl::StrCat("the answer has ", size, " bytes; the limit is ", options_.max_answer));
  std::string frame(size, '\0');
  MAINSTAY_RETURN_IF_ERROR(link_->stream().ReadAll(frame.data(), size, deadline).status());
  return frame;
}

absl::Status Client::Drain(MonoTime deadline) {
  while (!link_->stream().LooksAlive()) {  // data or the end can be read
    // Only heartbeats (ticks) and late replies should be pending: time out if data keep coming.
    if (BootClock().Now() >= deadline) return absl::DeadlineExceededError("the node does not stop sending");
    MAINSTAY_RETURN_IF_ERROR(ReadFrame(deadline).status());
  }
  return absl::OkStatus();
}

absl::Status Client::KeepAlive() {
  if (link_ == nullptr) return absl::UnavailableError(absl::StrCat(options_.node, ": not connected"));
  const absl::Status status = Drain(BootClock().Now() + std::chrono::milliseconds(500));
  if (status.ok()) return status;
  link_.reset();
  return Named(status, options_.node);
}

}  // namespace mainstay::erlang
