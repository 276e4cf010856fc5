// Encodes and parses the messages of Erlang's distribution protocol and epmd, without I/O.
//
// Errors as in client.h.
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_PROTOCOL_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_PROTOCOL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::erlang {

inline constexpr uint16_t kEpmdPort = 4369;
inline constexpr Duration kCallDeadline = std::chrono::seconds(3);

// The RPC interface; tests supply a fake.
class Caller {
 public:
  virtual ~Caller() = default;
  virtual absl::StatusOr<Term> Call(absl::string_view module, absl::string_view function,
                                    std::vector<Term> arguments, Duration deadline) = 0;
};

// A call as it is sent, its four bytes of length included.
std::string EncodeCall(const Term& self, absl::string_view module, absl::string_view function,
                       std::vector<Term> arguments);
// Extracts the answer to a call by `self` from a frame without its length prefix; nullopt for other messages.
absl::StatusOr<std::optional<Term>> DecodeMessage(absl::string_view frame, const Term& self);
// Returns the call's value, or converts {badrpc, Reason} to an error.
absl::StatusOr<Term> ToResult(Term answer);

// The question to epmd, and the port in the first bytes of its answer (4 are enough).
std::string EpmdQuestion(absl::string_view alive);
absl::StatusOr<uint16_t> ParseEpmdAnswer(absl::string_view bytes);

// What the node said during a handshake, for its errors: the status ("ok", "nok", "alive", ...; "" when it
// said none) and its name ("" when it did not get that far). `bytes` are those it sent, possibly cut.
struct HandshakeSeen {
  std::string status;
  std::string name;
};
HandshakeSeen ParseHandshake(absl::string_view bytes, size_t length_bytes = 2);

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_TEXT_PROTOCOL_H_
