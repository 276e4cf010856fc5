// Evaluates Erlang source text in a node, for questions that no single function answers.
//
//   MAINSTAY_ASSIGN_OR_RETURN(const Term forms, ParseExpression(node, "X + 1.", 3s));
//   MAINSTAY_ASSIGN_OR_RETURN(const Term two, Evaluate(node, forms, "X", Term::Integer(1), 3s));
//
// Calls block. Errors: those of lib/rabbitmq/erlang/client.h, and kDataLoss if the node rejects the text.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_EVALUATE_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_EVALUATE_H_

#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

// The result is valid for this version of Erlang. Each of its two calls may take `timeout`.
absl::StatusOr<erlang::Term> ParseExpression(erlang::Caller* node, absl::string_view text, Duration timeout);
absl::StatusOr<erlang::Term> Evaluate(erlang::Caller* node, const erlang::Term& forms,
                                      absl::string_view variable, erlang::Term value, Duration timeout);

// A text that is evaluated repeatedly. The node parses it once, and keeps the result until it stops.
class Query {
 public:
  // Both must outlive this object.
  Query(erlang::Caller* node, absl::string_view text) : node_(node), text_(text) {}

  absl::StatusOr<erlang::Term> Run(absl::string_view variable, erlang::Term value);
  // Call for each new connection: the node may be of another version.
  void Reset() { forms_.reset(); }

 private:
  erlang::Caller* const node_;
  const absl::string_view text_;
  std::optional<erlang::Term> forms_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_EVALUATE_H_
