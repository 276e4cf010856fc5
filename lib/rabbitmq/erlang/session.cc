#include "lib/rabbitmq/erlang/session.h"

#include "lib/base/result.h"

namespace mainstay::erlang {

absl::Status Session::EnsureConnected(Duration deadline) {
  if (client_.connected()) {
    // Detect a node that restarted since the last call now, before a request is lost.
    if (client_.KeepAlive().ok()) return absl::OkStatus();
  }
  if (!backoff_.Due(BootClock().Now())) return last_;
  last_ = client_.Connect(deadline);
  if (last_.ok()) {
    backoff_.Reset();
  } else {
    backoff_.Failed(BootClock().Now());
  }
  return last_;
}

absl::StatusOr<Term> Session::Call(absl::string_view module, absl::string_view function,
                                   std::vector<Term> arguments, Duration deadline) {
  const MonoTime end = BootClock().Now() + deadline;
  MAINSTAY_RETURN_IF_ERROR(EnsureConnected(deadline));
  return client_.Call(module, function, std::move(arguments), end - BootClock().Now());
}

void Session::KeepAlive() {
  if (client_.connected()) (void)client_.KeepAlive();  // an error closes it: the next call connects
}

}  // namespace mainstay::erlang
