// A broker that keeps its definitions in memory and answers the calls of Declarer.
#ifndef MAINSTAY_TEST_UNIT_RABBITMQ_DEFINITIONS_A_BROKER_H_
#define MAINSTAY_TEST_UNIT_RABBITMQ_DEFINITIONS_A_BROKER_H_

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

using erlang::Term;

inline Term ToTerm(const Json& value) {
  if (value.is_boolean()) return Term::Boolean(value.get<bool>());
  if (value.is_number_integer()) return Term::Integer(value.get<int64_t>());
  if (value.is_string()) return Term::Binary(value.get<std::string>());
  std::vector<Term> items;
  std::vector<std::pair<Term, Term>> pairs;
  for (const auto& [key, item] : value.items()) {
    items.push_back(ToTerm(item));
    pairs.emplace_back(Term::Binary(key), ToTerm(item));
  }
  return value.is_object() ? Term::Map(std::move(pairs)) : Term::List(std::move(items));
}

class Broker : public erlang::Caller {
 public:
  absl::StatusOr<Term> Call(absl::string_view module, absl::string_view function, std::vector<Term> arguments,
                            Duration) override {
    const std::string call = absl::StrCat(module, ":", function);
    calls.push_back(call);
    for (const DefinitionKind& kind : DefinitionKinds())
      if (function == kind.list && lists_nothing)
        return absl::ResourceExhaustedError("the answer is too long");
      else if (function == kind.list)
        return ToTerm(definitions.value(kind.key, Json::array()));
    if (call == "rabbit_exchange:info_all") return Term::List({});
    if (call == "rabbit_misc:version") return Term::Binary("3.10.8");
    if (call == "rabbit_definitions:import_raw") return Import(Json::parse(arguments[0].text()));
    if (call == "rabbit_connection_tracking:count_tracked_items_in")
      return Term::Integer(connections[arguments[0].items()[1].text()]);
    if (call == "rabbit_connection_tracking:list_of_user")
      return Term::List({});  // none is known to have ended
    if (call == "rabbit_auth_backend_internal:delete_user") {
      Json left = Json::array();
      for (const Json& user : definitions["users"])
        if (user["name"] != arguments[0].text()) left.push_back(user);
      definitions["users"] = left;
      return Term::Atom("ok");
    }
    if (call == "erpc:multicall") {
      std::vector<Term> out;
      for (const std::string& v : versions) out.push_back(Term::Tuple({Term::Atom("ok"), Term::Binary(v)}));
      return Term::List(std::move(out));
    }
    if (call == "rabbit_feature_flags:enable_all") return Term::Atom("ok");
    if (call == "rabbit_runtime_parameters:value_global" && arguments[0].IsAtom("internal_cluster_id"))
      return Term::Binary(cluster_id);
    if (call == "rabbit_runtime_parameters:value_global")
      return global.empty() ? Term::Atom("not_found") : Term::Binary(global);
    if (call == "rabbit_runtime_parameters:set_global") {
      global = arguments[1].text();
      return Term::Atom("ok");
    }
    if (call == "application:set_env") {
      kept = arguments[2].text();
      return Term::Atom("ok");
    }
    if (call == "application:get_env")
      return kept.empty() ? Term::Atom("undefined") : Term::Tuple({Term::Atom("ok"), Term::Binary(kept)});
    return absl::UnimplementedError(call);
  }

  Json definitions = Json::object();
  std::map<std::string, int> connections;
  std::vector<std::string> versions, calls;
  std::string refuses;  // imports that have this text
  std::string ignores;  // objects that have this text: "ok", and nothing is made
  std::string kept;     // of application:set_env
  std::string global;   // of set_global
  std::string cluster_id = "one";
  bool lists_nothing = false;

 private:
  Term Import(const Json& part) {
    if (!refuses.empty() && part.dump().find(refuses) != std::string::npos)
      return Term::Tuple({Term::Atom("error"), Term::Binary("no: " + part.dump())});
    for (const DefinitionKind& kind : DefinitionKinds())
      for (const Json& object : part.value(kind.key, Json::array())) {
        if (!ignores.empty() && object.dump().find(ignores) != std::string::npos) continue;
        Json& list = definitions[kind.key];
        auto same = std::find_if(list.begin(), list.end(), [&](const Json& o) {
          return ObjectKey(kind, o) == ObjectKey(kind, object);
        });
        if (same == list.end()) {
          list.push_back(object);
        } else {
          *same = object;
        }
      }
    return Term::Atom("ok");
  }
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_TEST_UNIT_RABBITMQ_DEFINITIONS_A_BROKER_H_
