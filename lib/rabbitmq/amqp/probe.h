// The end-to-end health probe of an AMQP broker. Each check publishes one message (mandatory, identified by a
// nonce) over a persistent connection, waits for its confirm and delivery, and acknowledges it.
//
//   Probe probe({.endpoint = {.port = 5672, .vhost = "_mainstay", .name = "mainstay-probe@rabbit@a"},
//                .login = [] { return ReadLogin(user_file, password_file); }});
//   Result r = probe.Check(BootClock().Now() + 5s);      // every 5 to 10 s
//   verdict = Fold(verdict, r);
//
// - The queue is classic, exclusive and server-named: it lives on the probed node, needs no placement rights,
//   and is deleted with the connection.
// - While a memory or disk alarm blocks the connection, the probe reports it and publishes nothing more.
// - A refused (nacked) or returned message is tried once more on a new channel before it counts: brokers 3.10
//   and 3.11 refuse for ever on a channel whose queue's leader died (Result::stale_nacks).
// - An unanswered message stays in flight and the next check waits for it. A frozen broker therefore has only
//   one to answer, and its recovery is seen at once.
//   After `silence` and at least four checks the connection is closed.
// - Reconnects use backoff; a check during the backoff returns at once (Result::skipped).
// - Every `fresh_every` a second connection is opened and closed, to check that new clients can connect.
//
// A check ends by its deadline, starts no process and resolves no name. No message contains a secret.
#ifndef MAINSTAY_LIB_RABBITMQ_AMQP_PROBE_H_
#define MAINSTAY_LIB_RABBITMQ_AMQP_PROBE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "lib/base/backoff.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/amqp/connection.h"
#include "lib/rabbitmq/amqp/login.h"
#include "lib/rabbitmq/amqp/text/probe_status.h"
#include "lib/rabbitmq/amqp/text/round.h"

namespace mainstay::amqp {

struct ProbeOptions {
  Endpoint endpoint;
  LoginSource login;
  Duration open_timeout = std::chrono::seconds(3);     // connect, log in, have a queue
  Duration confirm_timeout = std::chrono::seconds(2);  // from the publish, or from the check's begin
  Duration deliver_timeout = std::chrono::seconds(2);  // from the confirm
  Duration silence = std::chrono::seconds(20);
  Duration first_pause = std::chrono::seconds(1);
  Duration longest_pause = std::chrono::seconds(10);
  Duration fresh_every = std::chrono::minutes(1);  // zero: never
};

class Probe {
 public:
  explicit Probe(ProbeOptions options);

  Result Check(MonoTime deadline);
  // The broker is known to be up: the next check skips the reconnect backoff.
  void Hurry() { next_try_ = MonoTime(); }
  // Closes the connection, which deletes the queue.
  void Close(MonoTime deadline);
  // "3.10.8", of the last login; "" when there was none.
  const std::string& server_version() const { return server_version_; }
  uint64_t connections() const { return connections_; }

 private:
  void Run(Result* r, MonoTime deadline);
  bool Enter(Result* r, MonoTime deadline);
  ProbeError Prepare(MonoTime deadline, Step* step);
  bool Listen(Result* r);
  bool RunOnce(Result* r, MonoTime deadline);
  bool Publish(Result* r, MonoTime deadline);
  void Await(Result* r, MonoTime deadline);
  void TimedOut(Result* r);
  ProbeError Handle(const Event& event);
  void TestNewConnection(Result* r, MonoTime deadline);
  void ScheduleReconnect(const Result& r);

  const ProbeOptions options_;
  Connection connection_;
  std::string queue_;  // "": there is none
  std::optional<Round> round_;
  bool paused_ = false;  // the round was blocked for a while
  int silent_ = 0;       // consecutive checks that timed out on this round
  BlockState blocked_;
  const std::string nonce_;
  uint64_t messages_ = 0;
  uint64_t connections_ = 0;
  std::string server_version_;
  Backoff backoff_;
  MonoTime next_try_;
  MonoTime entrance_at_;  // of the last connection that was made
  ProbeError last_;       // of the last try to connect
  Step last_step_ = Step::kConnect;
};

}  // namespace mainstay::amqp

#endif  // MAINSTAY_LIB_RABBITMQ_AMQP_PROBE_H_
