#include "lib/rabbitmq/control/settings_validation.h"

#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

constexpr Duration kPatience = std::chrono::seconds(10);

// Checks rabbitmq.conf as a boot does, against the schemas of all plugins, including disabled ones. In some
// versions cuttlefish_error:xlate throws for errors that it has no text for, hence the catch.
constexpr char kQuestion[] =
    "(fun() ->"
    "  Plugins = filename:dirname(code:lib_dir(rabbit)),"
    "  Schema = cuttlefish_schema:files("
    "      filelib:wildcard(filename:join([Plugins, \"*\", \"priv\", \"schema\", \"*.schema\"]))),"
    "  Text = fun(B) -> unicode:characters_to_list(B) end,"
    "  Conf = [{cuttlefish_variable:tokenize(Text(N)), Text(V)} || {N, V} <- Parameters],"
    "  case cuttlefish_generator:map(Schema, Conf) of"
    "    {error, _, {errorlist, Errors}} ->"
    "      [unicode:characters_to_binary("
    "         try cuttlefish_error:xlate(E) catch _:_ -> io_lib:format(\"\\\"~tp\\\"\", [E]) end)"
    "       || {error, E} <- Errors];"
    "    _ -> []"
    "  end "
    "end)().";

}  // namespace

const char* ParserQuestion() { return kQuestion; }

absl::StatusOr<std::string> ValidateParameters(erlang::Caller* node,
                                               const std::map<std::string, std::string>& parameters) {
  if (parameters.empty()) return std::string();
  std::vector<Term> pairs;
  pairs.reserve(parameters.size());
  for (const auto& [name, value] : parameters)
    pairs.push_back(Term::Tuple({Term::Binary(name), Term::Binary(value)}));
  MAINSTAY_ASSIGN_OR_RETURN(const Term forms, ParseExpression(node, kQuestion, kPatience));
  MAINSTAY_ASSIGN_OR_RETURN(const Term lines,
                            Evaluate(node, forms, "Parameters", Term::List(std::move(pairs)), kPatience));
  std::string out;
  for (const Term& line : lines.items()) absl::StrAppend(&out, line.Words(), "\n");
  return out;
}

}  // namespace mainstay::rabbitmq
