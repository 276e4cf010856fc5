// The result of one end-to-end AMQP check, and the probe's status
// (ok, blocked, failed) over consecutive checks. Pure.
//
//   ProbeStatus v;
//   v = Fold(v, probe.Check(deadline));        // after each check
//   Log(LogLevel::kWarn, "amqp", Sentence(v, now));
//
// Blocked never counts as failed: during a memory or disk alarm on any node, no node confirms publishes, and
// the broker announces that with connection.blocked.
#ifndef MAINSTAY_LIB_RABBITMQ_AMQP_TEXT_PROBE_STATUS_H_
#define MAINSTAY_LIB_RABBITMQ_AMQP_TEXT_PROBE_STATUS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::amqp {

// The steps of a check, in order.
enum class Step : uint8_t { kConnect, kLogin, kChannel, kQueue, kPublish, kConfirm, kDeliver, kAck };
const char* ToString(Step step);  // "connect"

enum class Failure : uint8_t {
  kNone,
  kRefused,   // connection refused
  kTls,       // the handshake failed: certificate, name, version
  kAuth,      // user, password, or no right on the virtual host
  kTimeout,   // a step's deadline passed: frozen, or overloaded
  kNacked,    // the broker refused the message, on a new channel as well
  kReturned,  // no queue took the message
  kClosed,    // the broker closed the channel or the connection, and said why
  kLost,      // the connection broke
  kProtocol,  // invalid or out-of-order AMQP
  kLocal,     // our fault: unreadable file, bad address, out of memory
};
const char* ToString(Failure failure);  // "refused"

// An error. `text` is the broker's message (truncated) or a hint for the operator.
struct ProbeError {
  Failure failure = Failure::kNone;
  int code = 0;  // the broker's reply code: 320, 403, ...
  std::string text;
  bool ok() const { return failure == Failure::kNone; }
};

// Why the broker takes no publishes.
struct BlockState {
  bool on = false;
  bool memory = false;
  bool disk = false;
  std::string text;  // "low on memory", as the broker says it
  MonoTime since;
};
// Parses the reason of connection.blocked, which may be any bytes.
BlockState ReadBlocked(absl::string_view reason, MonoTime now);

// Classifies a close from the broker. 403 is always an authorization failure; 530 only while connecting.
ProbeError FromClose(int code, absl::string_view text, Step step);

// One check.
struct Result {
  MonoTime began;
  MonoTime ended;
  Step step = Step::kConnect;  // the last step reached
  ProbeError trouble;
  BlockState blocked;
  bool skipped = false;            // too early to connect again: nothing was tried, `trouble` is the last one
  bool fresh = false;              // `trouble` is from the second connection, which does not publish
  uint32_t stale_nacks = 0;        // nacked messages that succeeded on a new channel
  bool paused = false;             // the round was blocked, so its duration is meaningless
  ProbeError earlier;              // how the last connection ended, when that was before this check
  std::optional<Duration> opened;  // time to connect, log in and declare; absent: reused
  std::optional<Duration> confirmed;  // from the publish to its confirm
  std::optional<Duration> delivered;  // from the publish until it came back: the whole round
  bool ok() const { return trouble.ok() && !blocked.on && !skipped; }
};

enum class State : uint8_t { kUnknown, kOk, kBlocked, kFailed };
const char* ToString(State state);

struct ProbeStatus {
  State state = State::kUnknown;
  ProbeError trouble;
  Step step = Step::kConnect;
  bool fresh = false;
  BlockState blocked;
  MonoTime since;    // when the state (for kFailed: the kind of failure) began
  MonoTime last_ok;  // when a message last made the whole round; the distant past: never
  int in_row = 0;    // checks in a row with this state and failure
};
ProbeStatus Fold(const ProbeStatus& before, const Result& result);
// Describes the status, such as "blocked for 40s: low on memory".
std::string Sentence(const ProbeStatus& verdict, MonoTime now);

}  // namespace mainstay::amqp

#endif  // MAINSTAY_LIB_RABBITMQ_AMQP_TEXT_PROBE_STATUS_H_
