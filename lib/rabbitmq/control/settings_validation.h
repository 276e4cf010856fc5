// Validates rabbitmq.conf parameters with a running broker's own parser (cuttlefish),
// before a start depends on them.
//
// Each call to the node blocks for up to 10 s. Errors: those of lib/rabbitmq/erlang/client.h.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

// The Erlang expression that the node evaluates; `Parameters` is bound to the {Name, Value} pairs.
const char* ParserQuestion();

// Returns the parser's errors, one per line, as a boot would print them; "": all are valid.
absl::StatusOr<std::string> ValidateParameters(erlang::Caller* node,
                                               const std::map<std::string, std::string>& parameters);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_
