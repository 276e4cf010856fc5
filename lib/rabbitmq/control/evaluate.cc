#include "lib/rabbitmq/control/evaluate.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

// Syntax trees are large. Kept in the node, they take none of the agent's memory and are not sent at each poll.
// The text is the key, so agents of two versions do not mix theirs up. The fun keeps the tree out of the
// bindings, which erl_eval returns with the value.
constexpr char kRunCached[] =
    "(fun({Text, Bindings}) -> Key = {mainstay_query, Text},"
    "Forms = case persistent_term:get(Key, none) of"
    "  none ->"
    "    {ok, Tokens, _} = erl_scan:string(binary_to_list(Text)), {ok, New} = erl_parse:parse_exprs(Tokens),"
    "    persistent_term:put(Key, New), New;"
    "  Cached -> Cached end,"
    "element(2, erl_eval:exprs(Forms, Bindings)) end)(Query).";

Term Binding(absl::string_view variable, Term value) {
  return Term::List({Term::Tuple({Term::Atom(variable), std::move(value)})});
}

// {ok, Value, ...} or {value, Value, ...}
absl::StatusOr<Term> Second(const absl::StatusOr<Term>& answer, const char* tag) {
  MAINSTAY_RETURN_IF_ERROR(answer.status());
  if (answer->kind() == Term::Kind::kTuple && answer->items().size() >= 2 && answer->items()[0].IsAtom(tag))
    return answer->items()[1];
  return absl::DataLossError(absl::StrCat("the broker could not evaluate a query: ", answer->ToString()));
}

}  // namespace

absl::StatusOr<Term> ParseExpression(erlang::Caller* node, absl::string_view text, Duration timeout) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term tokens,
                            Second(node->Call("erl_scan", "string", {Term::String(text)}, timeout), "ok"));
  return Second(node->Call("erl_parse", "parse_exprs", {tokens}, timeout), "ok");
}

absl::StatusOr<Term> Evaluate(erlang::Caller* node, const Term& forms, absl::string_view variable, Term value,
                              Duration timeout) {
  std::vector<Term> arguments;
  arguments.push_back(forms);
  arguments.push_back(Binding(variable, std::move(value)));
  return Second(node->Call("erl_eval", "exprs", std::move(arguments), timeout), "value");
}

absl::StatusOr<Term> Query::Run(absl::string_view variable, Term value) {
  if (!forms_) {
    MAINSTAY_ASSIGN_OR_RETURN(forms_, ParseExpression(node_, kRunCached, erlang::kCallDeadline));
  }
  return Evaluate(node_, *forms_, "Query",
                  Term::Tuple({Term::Binary(text_), Binding(variable, std::move(value))}),
                  erlang::kCallDeadline);
}

}  // namespace mainstay::rabbitmq
