#include "lib/rabbitmq/definitions/definitions.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/plain_text.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;
using Kind = Term::Kind;

constexpr size_t kMaxDocument = size_t{64} << 20;
constexpr size_t kMaxName = 255;  // of RabbitMQ's names: bytes

// {Key, Value} with a name for a key: what Erlang writes for a field of an object.
bool IsField(const Term& t) {
  return t.IsTuple(2) && (t.items()[0].IsAtom() || t.items()[0].kind() == Kind::kBinary);
}

bool IsFields(const Term& t) {
  if (!t.IsList() || t.items().empty()) return false;
  for (const Term& item : t.items())
    if (!IsField(item)) return false;
  return true;
}

absl::Status Unexpected(absl::string_view what, const Term& term) {
  // A user's password hash may be in it: the shape alone is reported.
  return absl::DataLossError(absl::StrCat("unexpected answer: expected ", what, ", got a term of kind ",
                                          static_cast<int>(term.kind())));
}

absl::StatusOr<Json> ToJson(const Term& t);

absl::Status AddField(const Term& key, const Term& value, Json* out) {
  if (!key.IsAtom() && key.kind() != Kind::kBinary) return Unexpected("name of a field", key);
  if (value.IsAtom("undefined")) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN((*out)[key.text()], ToJson(value));
  return absl::OkStatus();
}

absl::StatusOr<Json> ToObject(const Term& t) {
  Json out = Json::object();
  const std::vector<Term>& items = t.items();
  if (t.kind() == Kind::kMap) {
    for (size_t i = 0; i + 1 < items.size(); i += 2)
      MAINSTAY_RETURN_IF_ERROR(AddField(items[i], items[i + 1], &out));
  } else {
    for (const Term& item : items) MAINSTAY_RETURN_IF_ERROR(AddField(item.items()[0], item.items()[1], &out));
  }
  return out;
}

// The depth is bounded by the decoder of terms.
absl::StatusOr<Json> ToJson(const Term& t) {
  switch (t.kind()) {
    case Kind::kAtom:
      if (t.IsAtom("true") || t.IsAtom("false")) return Json(t.IsAtom("true"));
      if (t.IsAtom("null")) return Json();
      return Json(t.text());
    case Kind::kInteger:
      return Json(t.integer());
    case Kind::kFloat:
      return Json(t.real());
    case Kind::kBinary:
      return Json(t.text());
    case Kind::kString: {  // a list of small numbers, as Erlang packs it
      Json out = Json::array();
      for (const char c : t.text()) out.push_back(static_cast<unsigned char>(c));
      return out;
    }
    case Kind::kMap:
      return ToObject(t);
    case Kind::kList: {
      if (IsFields(t)) return ToObject(t);
      Json out = Json::array();
      for (const Term& item : t.items()) {
        MAINSTAY_ASSIGN_OR_RETURN(Json value, ToJson(item));
        out.push_back(std::move(value));
      }
      return out;
    }
    default:
      return Unexpected("value of a definition", t);
  }
}

// Objects that must not be copied to another cluster: its id, hashes of earlier imports, pending deletions.
bool IsInternal(const DefinitionKind& kind, const Json& object) {
  const absl::string_view key = kind.key;
  if (key == "global_parameters")
    return absl::StartsWith(TextOf(object, "name"), "internal") ||
           TextOf(object, "name") == "imported_definition_hash_value";
  if (key != "parameters") return false;
  const std::string component = TextOf(object, "component");
  return component == "exchange-delete-in-progress" || component == "imported_definition_hash_value" ||
         component == "internal";
}

bool HasIdentity(const DefinitionKind& kind, const Json& object) {
  if (!object.is_object()) return false;
  for (const char* field : kind.identity) {
    const auto at = object.find(field);
    if (at == object.end()) return absl::string_view(field) == "arguments";
    if (absl::string_view(field) == "arguments") continue;
    if (!at->is_string() || at->get_ref<const std::string&>().size() > kMaxName) return false;
  }
  return true;
}

// The exported cluster's name is dropped: ours comes from the configuration.
bool IsClusterName(const DefinitionKind& kind, const Json& object) {
  return kind.key == absl::string_view("global_parameters") && TextOf(object, "name") == "cluster_name";
}

// rabbitmqctl of 3.12 writes the word "undefined" for a vhost without a default type of queues. 3.10 reports
// success for such a vhost but does not create it.
void DropUndefinedType(Json* vhost) {
  const auto metadata = vhost->find("metadata");
  for (Json* at : {vhost, metadata == vhost->end() ? nullptr : &*metadata})
    if (at != nullptr && TextOf(*at, "default_queue_type") == "undefined") at->erase("default_queue_type");
}

}  // namespace

const std::array<DefinitionKind, 10>& DefinitionKinds() {
  static const auto& kinds = *new std::array<DefinitionKind, 10>{{
      {"users", "user", "list_users", {"name"}},
      {"vhosts", "vhost", "list_vhosts", {"name"}},
      {"permissions", "permissions", "list_permissions", {"user", "vhost"}},
      {"topic_permissions", "topic permissions", "list_topic_permissions", {"user", "vhost", "exchange"}},
      {"global_parameters", "global parameter", "list_global_runtime_parameters", {"name"}},
      {"parameters", "parameter", "list_runtime_parameters", {"component", "name", "vhost"}},
      {"policies", "policy", "list_policies", {"name", "vhost"}},
      {"exchanges", "exchange", "list_exchanges", {"name", "vhost"}},
      {"queues", "queue", "list_queues", {"name", "vhost"}},
      {"bindings",
       "binding",
       "list_bindings",
       {"source", "destination", "destination_type", "routing_key", "vhost", "arguments"}},
  }};
  return kinds;
}

const DefinitionKind* FindKind(absl::string_view key) {
  for (const DefinitionKind& k : DefinitionKinds())
    if (key == k.key) return &k;
  return nullptr;
}

std::string TextOf(const Json& object, const char* field) {
  const auto at = object.is_object() ? object.find(field) : object.end();
  return at == object.end() || !at->is_string() ? "" : at->get<std::string>();
}

std::string ObjectName(const DefinitionKind& kind, const Json& object) {
  const auto text = [&](const char* field) { return Cut(TextOf(object, field), 120); };
  const absl::string_view key = kind.key;
  const std::string in = absl::StrCat(" in vhost ", text("vhost"));
  if (key == "permissions") return absl::StrCat("permissions of ", text("user"), in);
  if (key == "topic_permissions")
    return absl::StrCat("topic permissions of ", text("user"), " on exchange ", text("exchange"), in);
  if (key == "bindings")
    return absl::StrCat("binding of ", text("destination_type"), " ", text("destination"), " to ",
                        text("source"), " by \"", text("routing_key"), "\"", in);
  if (key == "parameters") {
    const std::string component = text("component");
    if (component == "operator_policy") return absl::StrCat("operator policy ", text("name"), in);
    if (component == "vhost-limits") return absl::StrCat("limits of vhost ", text("vhost"));
    return absl::StrCat(component, " ", text("name"), in);
  }
  return absl::StrCat(kind.name, " ", text("name"), kind.identity.size() > 1 ? in : "");
}

std::string ObjectKey(const DefinitionKind& kind, const Json& object) {
  std::string out;
  for (const char* field : kind.identity) {
    const auto at = object.find(field);
    const bool empty = at == object.end() || at->is_null() || (at->is_array() && at->empty());
    absl::StrAppend(&out, empty ? "{}" : DumpJson(*at), "\n");
  }
  return out;
}

absl::StatusOr<Json> ReadObjects(const DefinitionKind& kind, const Term& answer) {
  if (!answer.IsList()) return Unexpected(absl::StrCat("list of ", kind.key), answer);
  Json out = Json::array();
  for (const Term& item : answer.items()) {
    MAINSTAY_ASSIGN_OR_RETURN(Json object, ToJson(item));
    if (!HasIdentity(kind, object)) return Unexpected(kind.name, item);
    if (!IsInternal(kind, object)) out.push_back(std::move(object));
  }
  return out;
}

absl::StatusOr<ForeignDefinitions> ReadForeignDefinitions(absl::string_view text) {
  const absl::StatusOr<Json> parsed = ParseJson(text, kMaxDocument);
  if (!parsed.ok()) {
    const std::string why = WhyUnreadable(text, 0, true);
    return why.empty() ? parsed.status()
                       : absl::InvalidArgumentError(absl::StrCat(parsed.status().message(), "; ", why));
  }
  const Json& document = *parsed;
  if (!document.is_object())
    return absl::InvalidArgumentError(
        "invalid definitions: expected an object with vhosts, users, queues, ...");
  ForeignDefinitions out;
  for (const DefinitionKind& kind : DefinitionKinds()) {
    const auto list = document.find(kind.key);
    if (list == document.end()) continue;
    Json& kept = out.definitions[kind.key] = Json::array();
    if (!list->is_array()) {
      out.problems.push_back(absl::StrCat(kind.key, " is not a list"));
      continue;
    }
    for (size_t i = 0; i < list->size(); ++i) {
      Json object = (*list)[i];
      const std::string place = absl::StrCat(kind.key, "[", i, "]");
      if (!HasIdentity(kind, object)) {
        out.problems.push_back(
            absl::StrCat(place,
                         " lacks an identifying field (vhost, name, ...); definitions of a single vhost have "
                         "no vhost: export those of the whole cluster"));
        continue;
      }
      if (IsInternal(kind, object) || IsClusterName(kind, object)) continue;
      if (kind.key == absl::string_view("vhosts")) DropUndefinedType(&object);
      out.places.emplace(std::make_pair(std::string(kind.key), ObjectKey(kind, object)), place);
      kept.push_back(std::move(object));
    }
  }
  if (out.definitions.empty())
    return absl::InvalidArgumentError(
        "the file has no definitions; export them with `rabbitmqctl export_definitions`");
  // The version determines the hashing algorithm for users that name none.
  for (const char* name : {"rabbit_version", "rabbitmq_version"})
    if (const auto version = document.find(name); version != document.end() && version->is_string())
      out.definitions["rabbitmq_version"] = *version;
  return out;
}

absl::StatusOr<Json> ReadDefinitions(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(ForeignDefinitions read, ReadForeignDefinitions(text));
  if (!read.problems.empty())
    return absl::InvalidArgumentError(absl::StrCat("definitions: ", read.problems[0]));
  return std::move(read.definitions);
}

std::vector<Json> SplitDefinitions(const Json& definitions, size_t bytes) {
  std::vector<Json> out;
  size_t used = bytes;  // the first object begins a part
  const auto add = [&](const char* key, const Json& object) {
    const size_t size = DumpJson(object).size() + 1;
    if (used + size > bytes) {
      out.push_back(Json::object());
      if (const auto version = definitions.find("rabbitmq_version"); version != definitions.end())
        out.back()["rabbitmq_version"] = *version;
      used = 0;
    }
    out.back()[key].push_back(object);
    used += size;
  };
  std::vector<const Json*> shovels;
  for (const DefinitionKind& kind : DefinitionKinds()) {
    const auto list = definitions.find(kind.key);
    if (list == definitions.end()) continue;
    for (const Json& object : *list) {
      if (kind.key == absl::string_view("parameters") && TextOf(object, "component") == "shovel") {
        shovels.push_back(&object);
      } else {
        add(kind.key, object);
      }
    }
  }
  // Within a part the broker starts shovels before it creates queues, and a shovel declares missing queues without their type and arguments.
  used = bytes;
  for (const Json* shovel : shovels) add("parameters", *shovel);
  return out;
}

std::vector<Json> HalveDefinitions(const Json& definitions) {
  size_t objects = 0;
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = definitions.find(kind.key); list != definitions.end()) objects += list->size();
  if (objects < 2) return {};
  std::vector<Json> out(2, Json::object());
  size_t taken = 0;
  for (const DefinitionKind& kind : DefinitionKinds()) {
    const auto list = definitions.find(kind.key);
    if (list == definitions.end()) continue;
    for (const Json& object : *list) out[taken++ < objects / 2 ? 0 : 1][kind.key].push_back(object);
  }
  if (const auto version = definitions.find("rabbitmq_version"); version != definitions.end())
    for (Json& half : out) half["rabbitmq_version"] = *version;
  return out;
}

}  // namespace mainstay::rabbitmq
