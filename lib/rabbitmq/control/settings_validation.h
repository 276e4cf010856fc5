// What a running broker's own parser says of parameters for rabbitmq.conf, before a start depends on them.
//
// Thread rules: one thread at a time; it blocks up to 10 s. Errors: those of lib/rabbitmq/erlang/client.h.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

// What it is asked: an expression of Erlang, which has the pairs {Name, Value} as `Parameters`.
const char* ParserQuestion();

// Its words, a line each, as a boot would print them; "" : nothing against them.
absl::StatusOr<std::string> AskParser(erlang::Caller* node,
                                      const std::map<std::string, std::string>& parameters);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_SETTINGS_VALIDATION_H_
