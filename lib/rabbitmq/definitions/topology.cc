#include "lib/rabbitmq/definitions/topology.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/yaml_json.h"

namespace mainstay::rabbitmq {
namespace {

enum class FieldType : uint8_t { kText, kBool, kNumber, kTexts, kObject };

// A field: its name in the file, its name in definitions (also accepted), its type and its default as JSON.
// Default null: the field is required; "": if omitted, the broker's value is kept.
struct Field {
  const char* name;
  const char* definition;
  FieldType want;
  const char* preset;
};

// A section of the file.
struct Section {
  const char* name;
  const char* definition;  // the kind's key in the definitions
  std::vector<Field> fields;
};

// The sections for vhosts, users and permissions.
std::vector<Section> AccountSections() {
  return {
      {"vhosts",
       "vhosts",
       {{"name", "name", FieldType::kText, nullptr},
        {"description", "description", FieldType::kText, ""},
        {"tags", "tags", FieldType::kTexts, ""},
        {"defaultQueueType", "default_queue_type", FieldType::kText, ""},
        {"limits", "limits", FieldType::kObject, ""}}},
      {"users",
       "users",
       {{"name", "name", FieldType::kText, nullptr},
        {"tags", "tags", FieldType::kTexts, "[]"},
        {"limits", "limits", FieldType::kObject, ""},
        {"passwordFile", "password_file", FieldType::kText, ""},
        {"usernameFile", "username_file", FieldType::kText, ""},
        {"rotation", "rotation", FieldType::kTexts, ""}}},
      {"permissions",
       "permissions",
       {{"user", "user", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"configure", "configure", FieldType::kText, R"("")"},
        {"write", "write", FieldType::kText, R"("")"},
        {"read", "read", FieldType::kText, R"("")"}}},
      {"topicPermissions",
       "topic_permissions",
       {{"user", "user", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"exchange", "exchange", FieldType::kText, nullptr},
        {"write", "write", FieldType::kText, R"("")"},
        {"read", "read", FieldType::kText, R"("")"}}},
  };
}

std::vector<Section> ObjectSections() {
  return {
      {"policies",
       "policies",
       {{"name", "name", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"pattern", "pattern", FieldType::kText, nullptr},
        {"applyTo", "apply-to", FieldType::kText, R"("all")"},
        {"priority", "priority", FieldType::kNumber, "0"},
        {"definition", "definition", FieldType::kObject, nullptr}}},
      {"operatorPolicies",
       "parameters",
       {{"name", "name", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"pattern", "pattern", FieldType::kText, nullptr},
        {"applyTo", "apply-to", FieldType::kText, R"("queues")"},
        {"priority", "priority", FieldType::kNumber, "0"},
        {"definition", "definition", FieldType::kObject, nullptr}}},
      {"exchanges",
       "exchanges",
       {{"name", "name", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"type", "type", FieldType::kText, R"("direct")"},
        {"durable", "durable", FieldType::kBool, "true"},
        {"autoDelete", "auto_delete", FieldType::kBool, "false"},
        {"arguments", "arguments", FieldType::kObject, "{}"}}},
      {"queues",
       "queues",
       {{"name", "name", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"type", "type", FieldType::kText, ""},
        {"durable", "durable", FieldType::kBool, "true"},
        {"autoDelete", "auto_delete", FieldType::kBool, "false"},
        {"arguments", "arguments", FieldType::kObject, "{}"}}},
      {"bindings",
       "bindings",
       {{"source", "source", FieldType::kText, nullptr},
        {"vhost", "vhost", FieldType::kText, R"("/")"},
        {"destination", "destination", FieldType::kText, nullptr},
        {"destinationType", "destination_type", FieldType::kText, R"("queue")"},
        {"routingKey", "routing_key", FieldType::kText, R"("")"},
        {"arguments", "arguments", FieldType::kObject, "{}"}}},
  };
}

const std::vector<Section>& Sections() {
  static const auto& sections = *new std::vector<Section>([] {
    std::vector<Section> all = AccountSections();
    for (Section& s : ObjectSections()) all.push_back(std::move(s));
    return all;
  }());
  return sections;
}

const char* ToString(FieldType want) {
  switch (want) {
    case FieldType::kText:
      return "a string (in quotes when it looks like a number)";
    case FieldType::kBool:
      return "true or false";
    case FieldType::kNumber:
      return "a whole number";
    case FieldType::kTexts:
      return "a list of strings";
    case FieldType::kObject:
      return "fields and their values";
  }
  return "?";
}

bool Is(const Json& value, FieldType want) {
  switch (want) {
    case FieldType::kText:
      return value.is_string();
    case FieldType::kBool:
      return value.is_boolean();
    case FieldType::kNumber:
      return value.is_number_integer();
    case FieldType::kTexts:
      return value.is_array() &&
             std::all_of(value.begin(), value.end(), [](const Json& v) { return v.is_string(); });
    case FieldType::kObject:
      return value.is_object();
  }
  return false;
}

const Json* Given(const Json& object, const Field& field) {
  for (const char* name : {field.name, field.definition}) {
    const auto at = object.find(name);
    if (at != object.end() && !at->is_null()) return &*at;
  }
  return nullptr;
}

void SetType(const std::string& type, Json* queue) {
  (*queue)["type"] = type;
  (*queue)["arguments"]["x-queue-type"] = type;
}

class Reader {
 public:
  absl::StatusOr<Topology> Read(const Json& document) {
    if (!document.is_object())
      return absl::InvalidArgumentError(
          "is not a mapping: write 'queues:', 'users:', ... and lists under them");
    for (const auto& [key, list] : document.items()) MAINSTAY_RETURN_IF_ERROR(ReadSection(key, list));
    for (Json& queue : out_.definitions["queues"]) SetQueueType(&queue);
    MAINSTAY_RETURN_IF_ERROR(CheckTwice());
    return std::move(out_);
  }

 private:
  absl::Status ReadSection(const std::string& key, const Json& list) {
    for (const Section& s : Sections()) {
      // operatorPolicies are `parameters` in an export, which have other things as well.
      if (key != s.name && (key != s.definition || absl::string_view(s.definition) == "parameters")) continue;
      if (list.is_null()) return absl::OkStatus();
      if (!list.is_array()) return absl::InvalidArgumentError(absl::StrCat(key, ": is not a list"));
      for (size_t i = 0; i < list.size(); ++i) {
        const std::string where = absl::StrCat(key, "[", i, "]");
        MAINSTAY_RETURN_IF_ERROR(ReadObject(s, where, list[i]));
      }
      return absl::OkStatus();
    }
    std::vector<std::string> names;
    for (const Section& s : Sections()) names.emplace_back(s.name);
    return absl::InvalidArgumentError(
        absl::StrCat(Cut(key, 80), " is not a known section; expected one of ", absl::StrJoin(names, ", ")));
  }

  // `where` names the object in errors.
  absl::Status ReadObject(const Section& section, std::string where, const Json& given) {
    if (!given.is_object()) return absl::InvalidArgumentError(absl::StrCat(where, ": has no fields"));
    if (const std::string name = TextOf(given, "name"); !name.empty())
      absl::StrAppend(&where, " (", Cut(name, 120), ")");
    Json object = given;
    // The operator's permissions have a level of their own.
    if (const auto inner = object.find("permissions"); inner != object.end() && inner->is_object()) {
      const Json rights = *inner;
      object.erase("permissions");
      for (const auto& [name, value] : rights.items()) object[name] = value;
    }
    bool absent = false;
    if (const auto at = object.find("absent"); at != object.end()) {
      if (!at->is_boolean())
        return absl::InvalidArgumentError(absl::StrCat(where, ".absent: write true or false"));
      absent = at->get<bool>();
      object.erase("absent");
    }
    Json read = Json::object();
    for (const Field& f : section.fields)
      MAINSTAY_RETURN_IF_ERROR(ReadField(f, where, absent, &object, &read));
    if (!object.empty())
      return absl::InvalidArgumentError(
          absl::StrCat(where, ": ", Cut(object.begin().key(), 80), " is not known"));
    return Keep(section, where, absent, std::move(read));
  }

  static absl::Status ReadField(const Field& f, const std::string& where, bool absent, Json* object,
                                Json* read) {
    if (const Json* value = Given(*object, f)) {
      if (!Is(*value, f.want))
        return absl::InvalidArgumentError(absl::StrCat(where, ".", f.name, ": expected ", ToString(f.want)));
      (*read)[f.definition] = *value;
    } else if (f.preset == nullptr) {
      // An object declared absent needs only its identifying fields.
      const bool named = absl::string_view(f.name) != "pattern" && absl::string_view(f.name) != "definition";
      if (named || !absent)
        return absl::InvalidArgumentError(absl::StrCat(where, ".", f.name, ": is missing"));
    } else if (*f.preset != '\0') {
      (*read)[f.definition] = Json::parse(f.preset, nullptr, false);
    }
    object->erase(f.name);
    object->erase(f.definition);
    return absl::OkStatus();
  }

  absl::Status Keep(const Section& section, const std::string& where, bool absent, Json object) {
    const absl::string_view name = section.name;
    if (name == "users" && !absent) return KeepUser(where, std::move(object));
    if (name == "vhosts") return KeepVhost(absent, std::move(object));
    if ((name == "queues" || name == "exchanges") && absl::StartsWith(TextOf(object, "name"), "amq."))
      return absl::InvalidArgumentError(
          absl::StrCat(where, ": names that begin with amq. are RabbitMQ's own"));
    if (name == "operatorPolicies") {
      Json value = object;
      value.erase("name");
      value.erase("vhost");
      object = {{"component", "operator_policy"},
                {"name", object["name"]},
                {"vhost", object["vhost"]},
                {"value", std::move(value)}};
    }
    (absent ? out_.absent : out_.definitions)[section.definition].push_back(std::move(object));
    return absl::OkStatus();
  }

  absl::Status KeepVhost(bool absent, Json object) {
    Json vhost = {{"name", object["name"]}};
    if (absent) {
      out_.absent["vhosts"].push_back(std::move(vhost));
      return absl::OkStatus();
    }
    for (const char* field : {"description", "tags", "default_queue_type"})
      if (object.contains(field)) vhost["metadata"][field] = object[field];
    if (object.contains("limits")) {
      // The operator's names, and RabbitMQ's.
      Json limits = Json::object();
      for (const auto& [name, value] : object["limits"].items())
        limits[absl::StartsWith(name, "max-") ? name : absl::StrCat("max-", name)] = value;
      out_.definitions["parameters"].push_back(
          {{"component", "vhost-limits"}, {"name", "limits"}, {"vhost", object["name"]}, {"value", limits}});
    }
    out_.definitions["vhosts"].push_back(std::move(vhost));
    return absl::OkStatus();
  }

  absl::Status KeepUser(const std::string& where, Json object) {
    DeclaredUser user;
    user.name = TextOf(object, "name");
    user.password_file = TextOf(object, "password_file");
    user.username_file = TextOf(object, "username_file");
    if (object.contains("rotation"))
      for (const Json& name : object["rotation"]) user.rotation.push_back(name.get<std::string>());
    if (user.rotation.empty() != user.username_file.empty() ||
        (!user.rotation.empty() && user.password_file.empty()))
      return absl::InvalidArgumentError(
          absl::StrCat(where, ": rotation, usernameFile and passwordFile are needed together"));
    if (!user.rotation.empty() && (user.rotation.size() != 2 || user.rotation[0] == user.rotation[1] ||
                                   user.rotation[0].empty() || user.rotation[1].empty()))
      return absl::InvalidArgumentError(absl::StrCat(where, ".rotation: write the names of two users"));
    for (const std::string& file : {user.password_file, user.username_file})
      if (!file.empty() && file[0] != '/')
        return absl::InvalidArgumentError(
            absl::StrCat(where, ": ", Cut(file, 120), " is not an absolute path"));
    user.fields = {{"tags", object["tags"]}};
    if (object.contains("limits")) {
      for (const auto& [name, value] : object["limits"].items())
        user.fields["limits"][absl::StartsWith(name, "max-") ? name : absl::StrCat("max-", name)] = value;
    }
    out_.users.push_back(std::move(user));
    return absl::OkStatus();
  }

  // If neither the queue nor a declared vhost gives a type, SetQueueTypes takes it from the broker later.
  void SetQueueType(Json* queue) {
    std::string type = TextOf(*queue, "type");
    Json& arguments = (*queue)["arguments"];
    if (type.empty()) type = TextOf(arguments, "x-queue-type");
    if (type.empty()) {
      for (const Json& vhost : out_.definitions["vhosts"])
        if (vhost["name"] == (*queue)["vhost"] && vhost.contains("metadata"))
          type = TextOf(vhost["metadata"], "default_queue_type");
    }
    if (!type.empty()) SetType(type, queue);
  }

  absl::Status CheckTwice() const {
    std::set<std::string> seen;
    for (const DeclaredUser& u : out_.users) {
      std::vector<std::string> names = u.rotation;
      if (std::find(names.begin(), names.end(), u.name) == names.end()) names.push_back(u.name);
      for (const std::string& n : names)
        if (!seen.insert(n).second)
          return absl::InvalidArgumentError(absl::StrCat("user ", Cut(n, 120), " is declared twice"));
    }
    for (const DefinitionKind& kind : DefinitionKinds()) {
      seen.clear();
      for (const Json* part : {&out_.definitions, &out_.absent}) {
        const auto list = part->find(kind.key);
        if (list == part->end()) continue;
        for (const Json& object : *list)
          if (!seen.insert(ObjectKey(kind, object)).second)
            return absl::InvalidArgumentError(absl::StrCat(ObjectName(kind, object), " is declared twice"));
      }
    }
    return absl::OkStatus();
  }

  Topology out_{.definitions = Json::object(), .users = {}, .absent = Json::object()};
};

}  // namespace

size_t Topology::size() const {
  size_t out = users.size();
  for (const Json* part : {&definitions, &absent})
    for (const auto& list : *part) out += list.size();
  return out;
}

void SetQueueTypes(const Json& actual, Json* definitions) {
  std::set<std::pair<std::string, std::string>> there;
  for (const Json& queue : actual.value("queues", Json::array()))
    there.emplace(TextOf(queue, "vhost"), TextOf(queue, "name"));
  std::map<std::string, std::string> types;  // of vhosts
  for (const Json& vhost : actual.value("vhosts", Json::array()))
    types[TextOf(vhost, "name")] = TextOf(vhost.value("metadata", Json::object()), "default_queue_type");
  const auto queues = definitions->find("queues");
  if (queues == definitions->end()) return;
  for (Json& queue : *queues) {
    if (queue.contains("type") || there.count({TextOf(queue, "vhost"), TextOf(queue, "name")}) > 0) continue;
    const std::string& type = types[TextOf(queue, "vhost")];
    SetType(type.empty() || type == "undefined" ? "classic" : type, &queue);
  }
}

absl::StatusOr<Topology> ParseTopology(const std::string& text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json document, YamlToJson(text));
  return Reader().Read(document.is_null() ? Json::object() : document);
}

}  // namespace mainstay::rabbitmq
