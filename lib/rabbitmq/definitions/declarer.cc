#include "lib/rabbitmq/definitions/declarer.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/secrets.h"

// The functions of the node that are called here have the same arguments and answers in v3.10.8, v3.11.28,
// v3.12.14, v3.13.7, v4.0.9, v4.1.8, v4.2.9 and v4.3.5 (read off their sources, deps/rabbit/src), so none is
// in the table of traits.cc.
namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

constexpr char kActor[] = "mainstay";        // in the broker's events
constexpr size_t kPart = size_t{256} << 10;  // bytes of an import: some thousand objects
constexpr size_t kReason = size_t{64} << 10;
constexpr int64_t kVersionMs = 2000;

Term Resource(const Json& object, const char* kind, const char* name = "name") {
  return Term::Tuple({Term::Atom("resource"), Term::Binary(TextOf(object, "vhost")), Term::Atom(kind),
                      Term::Binary(TextOf(object, name))});
}

// "Validation failed\n\napply-to 'x' unrecognised\n (//limit)", as one line without the prefix.
std::string ReadableReason(absl::string_view reason) {
  std::vector<absl::string_view> words =
      absl::StrSplit(reason, absl::ByAnyChar(" \r\n\t"), absl::SkipEmpty());
  std::string out = absl::StrJoin(words, " ");
  absl::string_view rest = out;
  absl::ConsumePrefix(&rest, "Validation failed ");
  return Cut(rest, 400);
}

// An object that is already gone counts as removed.
absl::Status Removed(const absl::StatusOr<Term>& answer) {
  if (!answer.ok()) return answer.status();
  const Term& t = *answer;
  if (t.kind() == Term::Kind::kInteger) return absl::OkStatus();
  if (t.kind() == Term::Kind::kTuple && !t.items().empty()) {
    const std::string text = t.ToString();
    for (const char* gone : {"not_found", "no_such_user", "no_such_vhost", "does not exist"})
      if (absl::StrContains(text, gone)) return absl::OkStatus();
    if (t.items()[0].IsAtom("error_string")) return absl::FailedPreconditionError(text);
  }
  return ParseDone(t);
}

}  // namespace

absl::StatusOr<Term> Declarer::Ask(const char* module, const char* function, std::vector<Term> arguments,
                                   Duration deadline) {
  return caller_.Call(module, function, std::move(arguments), deadline);
}

// rabbit_definitions leaves out exchanges with the flag `internal`, although users declare them too.
absl::StatusOr<Json> Declarer::ReadInternalExchanges(const std::string& vhost) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term all, Ask("rabbit_exchange", "info_all",
                          {Term::Binary(vhost), Term::List({Term::Atom("name"), Term::Atom("internal")})}));
  const auto unexpected = [](const Term& t) {
    return absl::DataLossError("expected exchanges, got " + t.ToString());
  };
  if (!all.IsList()) return unexpected(all);
  std::vector<Term> out;
  for (const Term& info : all.items()) {
    const Term* name = info.Find("name");
    const Term* internal = info.Find("internal");
    if (name == nullptr || internal == nullptr || !name->IsTuple(4, "resource")) return unexpected(info);
    if (!internal->IsAtom("true") || absl::StartsWith(name->items()[3].text(), "amq.")) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const Term found, Ask("rabbit_exchange", "lookup", {*name}));
    if (found.IsTuple(2, "error") && found.items()[1].IsAtom("not_found")) continue;  // deleted meanwhile
    if (!found.IsTuple(2, "ok") || found.items()[1].items().size() < 7) return unexpected(found);
    const std::vector<Term>& record = found.items()[1].items();  // #exchange of rabbit.hrl
    MAINSTAY_ASSIGN_OR_RETURN(const Term arguments, Ask("rabbit_misc", "amqp_table", {record[6]}));
    out.push_back(Term::Map({{Term::Atom("vhost"), Term::Binary(vhost)},
                             {Term::Atom("name"), name->items()[3]},
                             {Term::Atom("type"), record[2]},
                             {Term::Atom("durable"), record[3]},
                             {Term::Atom("auto_delete"), record[4]},
                             {Term::Atom("internal"), record[5]},
                             {Term::Atom("arguments"), arguments}}));
  }
  return ReadObjects(*FindKind("exchanges"), Term::List(std::move(out)));
}

absl::StatusOr<Json> Declarer::Read() {
  Json out = Json::object();
  for (const DefinitionKind& kind : DefinitionKinds()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Term answer, Ask("rabbit_definitions", kind.list, {}));
    MAINSTAY_ASSIGN_OR_RETURN(out[kind.key], ReadObjects(kind, answer));
  }
  for (const Json& vhost : out["vhosts"]) {
    MAINSTAY_ASSIGN_OR_RETURN(const Json internal, ReadInternalExchanges(TextOf(vhost, "name")));
    for (const Json& exchange : internal) out["exchanges"].push_back(exchange);
  }
  MAINSTAY_ASSIGN_OR_RETURN(const Term version, Ask("rabbit_misc", "version", {}));
  out["rabbitmq_version"] = version.Words();
  return out;
}

// Returns "" on success, otherwise the broker's reason for one object, not yet redacted.
absl::StatusOr<std::string> Declarer::ImportPart(const Json& part) {
  const auto answer =
      Ask("rabbit_definitions", "import_raw", {Term::Binary(DumpJson(part))}, kImportDeadline);
  // An exception in the broker is an answer, too.
  if (!answer.ok() && !absl::IsInternal(answer.status())) return answer.status();
  const absl::Status done = answer.ok() ? ParseDone(*answer) : answer.status();
  if (done.ok()) return std::string();
  // Erlang's reason may hold the whole user, with the hash of its password.
  if (part.contains("users")) return std::string("refused; the broker's log says why");
  if (!answer.ok() || !answer->IsTuple(2)) return std::string(done.message());
  // Do not truncate yet: the password in a truncated URI could not be found and redacted.
  const Term& reason = answer->items()[1];
  return reason.kind() == Term::Kind::kBinary ? reason.text() : reason.ToString(kReason);
}

// The broker stops at the first rejected object without naming it, so bisect to find it.
absl::Status Declarer::ImportHalves(const Json& part, std::vector<Refusal>* refused) {
  MAINSTAY_ASSIGN_OR_RETURN(std::string reason, ImportPart(part));
  if (reason.empty()) return absl::OkStatus();
  const std::vector<Json> halves = HalveDefinitions(part);
  for (const Json& half : halves) MAINSTAY_RETURN_IF_ERROR(ImportHalves(half, refused));
  if (!halves.empty()) return absl::OkStatus();
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = part.find(kind.key); list != part.end() && !list->empty())
      refused->push_back({kind.key, list->front(), ReadableReason(WithoutSecretsOf(list->front(), reason))});
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Refusal>> Declarer::Import(const Json& definitions) {
  std::vector<Refusal> refused;
  // Import users separately: their errors must be hidden, while all others may be reported.
  Json users = Json::object(), rest = definitions;
  if (const auto at = rest.find("users"); at != rest.end()) {
    users["users"] = std::move(*at);
    if (rest.contains("rabbitmq_version")) users["rabbitmq_version"] = rest["rabbitmq_version"];
    rest.erase("users");
  }
  for (const Json* document : {&users, &rest})
    for (const Json& part : SplitDefinitions(*document, kPart))
      MAINSTAY_RETURN_IF_ERROR(ImportHalves(part, &refused));
  return refused;
}

absl::Status Declarer::RemoveQueue(const Term& name) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term found, Ask("rabbit_amqqueue", "lookup", {name}));
  if (!found.IsTuple(2, "ok")) return Removed(found);
  const Term& queue = found.items()[1];
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term info,
      Ask("rabbit_amqqueue", "info", {queue, Term::List({Term::Atom("messages"), Term::Atom("consumers")})}));
  const Term* messages = info.Find("messages");
  const Term* consumers = info.Find("consumers");
  if (messages == nullptr || consumers == nullptr || messages->kind() != Term::Kind::kInteger ||
      consumers->kind() != Term::Kind::kInteger)
    return absl::UnavailableError("its message and consumer counts are unknown: not deleted");
  if (messages->integer() > 0 || consumers->integer() > 0)
    return absl::FailedPreconditionError(absl::StrCat("has ", messages->integer(), " messages and ",
                                                      consumers->integer(),
                                                      " consumers: not deleted; empty it first"));
  // Delete unconditionally: quorum queues support neither if-unused nor if-empty.
  return Removed(Ask("rabbit_amqqueue", "delete",
                     {queue, Term::Boolean(false), Term::Boolean(false), Term::Binary(kActor)}));
}

namespace {

// Compares an AMQP table ({<<"x-match">>, longstr, <<"all">>}) with JSON ({"x-match": "all"}): all names, and
// the values of strings and integers.
bool IsTable(const Term& table, const Json& arguments) {
  if (!table.IsList() || table.items().size() != arguments.size()) return false;
  for (const Term& field : table.items()) {
    if (!field.IsTuple(3)) return false;
    const auto at = arguments.find(field.items()[0].text());
    if (at == arguments.end()) return false;
    const Term& value = field.items()[2];
    if (at->is_string() && at->get<std::string>() != value.text()) return false;
    if (at->is_number_integer() && at->get<int64_t>() != value.integer()) return false;
  }
  return true;
}

}  // namespace

absl::Status Declarer::RemoveBinding(const Json& object) {
  const std::string type = TextOf(object, "destination_type") == "exchange" ? "exchange" : "queue";
  MAINSTAY_ASSIGN_OR_RETURN(const Term bindings, Ask("rabbit_binding", "list_for_source_and_destination",
                                                     {Resource(object, "exchange", "source"),
                                                      Resource(object, type.c_str(), "destination")}));
  if (!bindings.IsList()) return ParseDone(bindings);
  const auto arguments = object.find("arguments");
  for (const Term& b : bindings.items()) {
    if (!b.IsTuple(5, "binding") || b.items()[2].text() != TextOf(object, "routing_key")) continue;
    if (!IsTable(b.items()[4], arguments == object.end() ? Json::object() : *arguments)) continue;
    return Removed(Ask("rabbit_binding", "remove", {b, Term::Binary(kActor)}));
  }
  return absl::OkStatus();
}

absl::Status Declarer::RemoveVhost(const std::string& name) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term queues, Ask("rabbit_amqqueue", "list_names", {Term::Binary(name)}));
  if (!queues.IsList()) return ParseDone(queues);
  if (!queues.items().empty())
    return absl::FailedPreconditionError(
        absl::StrCat("has ", queues.items().size(), " queues: not deleted; delete them first"));
  return Removed(Ask("rabbit_vhost", "delete", {Term::Binary(name), Term::Binary(kActor)}, kImportDeadline));
}

absl::Status Declarer::Remove(const Removal& removal) {
  const Json& object = removal.object;
  const auto text = [&](const char* field) { return Term::Binary(TextOf(object, field)); };
  const Term actor = Term::Binary(kActor);
  if (removal.kind == "queues") return RemoveQueue(Resource(object, "queue"));
  if (removal.kind == "bindings") return RemoveBinding(object);
  if (removal.kind == "vhosts") return RemoveVhost(TextOf(object, "name"));
  if (removal.kind == "exchanges")
    return Removed(
        Ask("rabbit_exchange", "delete", {Resource(object, "exchange"), Term::Boolean(false), actor}));
  if (removal.kind == "users")
    return Removed(Ask("rabbit_auth_backend_internal", "delete_user", {text("name"), actor}));
  if (removal.kind == "permissions")
    return Removed(
        Ask("rabbit_auth_backend_internal", "clear_permissions", {text("user"), text("vhost"), actor}));
  if (removal.kind == "topic_permissions")
    return Removed(Ask("rabbit_auth_backend_internal", "clear_topic_permissions",
                       {text("user"), text("vhost"), text("exchange"), actor}));
  if (removal.kind == "policies")
    return Removed(Ask("rabbit_policy", "delete", {text("vhost"), text("name"), actor}));
  if (removal.kind == "parameters" && TextOf(object, "component") == "operator_policy")
    return Removed(Ask("rabbit_policy", "delete_op", {text("vhost"), text("name"), actor}));
  return absl::UnimplementedError(absl::StrCat(removal.kind, " are not removed"));
}

// The broker handles the opening and the end of a connection in processes of their own (update_tracked in
// rabbit_connection_tracking.erl). If the end comes first, it counts that connection until the node restarts.
absl::StatusOr<int64_t> Declarer::Connections(const std::string& user) {
  constexpr int64_t kMaxChecked = 500;  // each takes a call
  constexpr size_t kPidField = 5;       // of #tracked_connection, in rabbit.hrl
  MAINSTAY_ASSIGN_OR_RETURN(const Term count, Ask("rabbit_connection_tracking", "count_tracked_items_in",
                                                  {Term::Tuple({Term::Atom("user"), Term::Binary(user)})}));
  if (count.kind() != Term::Kind::kInteger)
    return absl::DataLossError(absl::StrCat("expected a connection count, got ", count.ToString()));
  int64_t open = count.integer();
  if (open <= 0 || open > kMaxChecked) return open;
  MAINSTAY_ASSIGN_OR_RETURN(const Term tracked,
                            Ask("rabbit_connection_tracking", "list_of_user", {Term::Binary(user)}));
  // The list can have connections that came after the count, so neither alone proves that none is open.
  open = std::max(open, static_cast<int64_t>(tracked.items().size()));
  for (const Term& connection : tracked.items()) {
    if (connection.items().size() <= kPidField)
      return absl::DataLossError(absl::StrCat("expected a connection, got ", connection.ToString()));
    MAINSTAY_ASSIGN_OR_RETURN(const Term process,
                              Ask("rpc", "pinfo", {connection.items()[kPidField], Term::Atom("status")}));
    if (process.IsAtom("undefined")) --open;
  }
  return open;
}

absl::StatusOr<std::vector<std::string>> Declarer::FlagsOff() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term flags, Ask("rabbit_ff_extra", "cli_info", {}));
  if (!flags.IsList())
    return absl::DataLossError(absl::StrCat("expected a list of feature flags, got ", flags.ToString()));
  std::vector<std::string> out;
  for (const Term& flag : flags.items()) {
    const Term* name = flag.Find("name");
    const Term* state = flag.Find("state");
    const Term* stability = flag.Find("stability");
    if (name == nullptr || state == nullptr)
      return absl::DataLossError(absl::StrCat("expected a feature flag, got ", flag.ToString()));
    const bool stable = stability == nullptr || stability->IsAtom("stable");
    if (state->IsAtom("disabled") && stable) out.push_back(name->Words());
  }
  return out;
}

absl::Status Declarer::EnableFlags() {
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer,
                            Ask("rabbit_feature_flags", "enable_all", {}, kImportDeadline));
  return ParseDone(answer);
}

absl::StatusOr<std::vector<std::string>> Declarer::Versions(const std::vector<std::string>& nodes) {
  std::vector<Term> names;
  for (const std::string& n : nodes) names.push_back(Term::Atom(n));
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term answers, Ask("erpc", "multicall",
                              {Term::List(std::move(names)), Term::Atom("rabbit_misc"), Term::Atom("version"),
                               Term::List({}), Term::Integer(kVersionMs)}));
  if (!answers.IsList() || answers.items().size() != nodes.size())
    return absl::DataLossError(absl::StrCat("expected one answer per node, got ", answers.ToString()));
  std::vector<std::string> out;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const Term& answer = answers.items()[i];
    if (!answer.IsTuple(2, "ok"))
      return absl::UnavailableError(absl::StrCat(nodes[i], " did not report its version"));
    out.push_back(answer.items()[1].Words());
  }
  return out;
}

}  // namespace mainstay::rabbitmq
