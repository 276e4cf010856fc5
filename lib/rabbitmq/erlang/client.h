// An RPC client for an Erlang node, like rpc:call but without an Erlang VM:
// one connection, one call at a time.
//
//   Client client({.node = "rabbit@host", .self = "mainstay-5f3a@host", .cookie_file = "/run/cookie"});
//   MAINSTAY_RETURN_IF_ERROR(client.Connect(3s));
//   MAINSTAY_ASSIGN_OR_RETURN(Term alarms, client.Call("rabbit_alarm", "get_alarms", {}, 3s));
//
// A connection error closes the client; the caller reconnects with kReconnectBackoff. KeepAlive must run at
// least every 15 s between calls, because a node drops a peer that ignores its ticks for 60 s.
//
// A call blocks up to its deadline and 10 ms, never longer, whatever the node does. Errors name the node, the
// call and what to do. What they say about the call:
// - kUnavailable: not done: not connected, refused, closed before it was sent, or the node is down.
// - kUnauthenticated, kPermissionDenied, kAlreadyExists, kFailedPrecondition: of the handshake (link.h).
// - kDeadlineExceeded, kUnknown: no answer in time, or the connection ended first; it may have been done.
// - kUnimplemented: that version has no such function.
// - kFailedPrecondition: the called process is not running (RabbitMQ is stopped or not yet up).
// - kResourceExhausted, kDataLoss, kOutOfRange: an answer that is too large or that cannot be read.
// - kInternal: the function failed; the text is Erlang's reason.
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_CLIENT_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_CLIENT_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/backoff.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/erlang/epmd.h"
#include "lib/rabbitmq/erlang/link.h"
#include "lib/rabbitmq/erlang/text/protocol.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::erlang {

struct Route {
  std::string address;           // numeric
  std::shared_ptr<SSL_CTX> tls;  // null: plain text
};

struct ClientOptions {
  std::string node;                   // "rabbit@host"
  std::string self;                   // ours, by MakeSelf(node); when it is taken, another is made
  std::string address = "127.0.0.1";  // numeric
  uint16_t port = 0;                  // of the node's distribution; 0: epmd is asked
  uint16_t epmd_port = kEpmdPort;
  std::string cookie_file;              // read at each Connect: cookies are rotated
  size_t max_answer = size_t{8} << 20;  // bytes
  // The node's own copy, which is tried first: it differs from `cookie_file` during a rotation. "": none.
  std::string home_cookie_file;
  // Asked at each Connect, since the node may have restarted with another transport. Null: plain, to `address`.
  std::function<absl::StatusOr<Route>()> route;
};

// "mainstay-5f3a21c0@host", with the host of `node`: a new one each time.
std::string MakeSelf(absl::string_view node);

class Client : public Caller {
 public:
  explicit Client(ClientOptions options);

  absl::Status Connect(Duration deadline = kCallDeadline);
  bool connected() const { return link_ != nullptr; }
  void Close() { link_.reset(); }

  absl::StatusOr<Term> Call(absl::string_view module, absl::string_view function, std::vector<Term> arguments,
                            Duration deadline = kCallDeadline) override;
  // Answers the node's ticks. kUnavailable: it has ended the connection.
  absl::Status KeepAlive();

 private:
  absl::Status TryConnect(MonoTime deadline);
  absl::Status ConnectWith(const std::string& cookie, MonoTime deadline);
  absl::StatusOr<Term> TryCall(absl::string_view module, absl::string_view function,
                               std::vector<Term> arguments, MonoTime deadline);
  absl::StatusOr<Term> Await(const Term& self, MonoTime deadline);
  absl::StatusOr<std::string> ReadFrame(MonoTime deadline);
  // Consumes the frames that have already arrived.
  absl::Status Drain(MonoTime deadline);

  ClientOptions options_;
  std::unique_ptr<Link> link_;
};

// Between attempts to connect.
inline constexpr Backoff kReconnectBackoff(std::chrono::milliseconds(100), std::chrono::seconds(5));

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_CLIENT_H_
