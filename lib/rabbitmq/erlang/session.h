// An Erlang RPC Client that connects on demand and reconnects with backoff.
//
// Errors are as for Client; during the backoff a call fails at once with the last connection error. A call's
// deadline includes connecting.
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_SESSION_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_SESSION_H_

#include <vector>

#include "lib/rabbitmq/erlang/client.h"

namespace mainstay::erlang {

class Session : public Caller {
 public:
  explicit Session(ClientOptions options) : client_(std::move(options)) {}

  absl::StatusOr<Term> Call(absl::string_view module, absl::string_view function, std::vector<Term> arguments,
                            Duration deadline = kCallDeadline) override;
  // At least every 15 s; does nothing without a connection.
  void KeepAlive();
  bool connected() const { return client_.connected(); }
  void Close() { client_.Close(); }

 private:
  absl::Status EnsureConnected(Duration deadline);

  Client client_;
  Backoff backoff_ = kReconnectBackoff;
  absl::Status last_;  // why the last attempt to connect failed
};

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_SESSION_H_
