#include "lib/rabbitmq/definitions/drift.h"

#include <map>
#include <set>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/secrets.h"

namespace mainstay::rabbitmq {
namespace {

bool Empty(const Json& value) {
  return value.is_null() || ((value.is_array() || value.is_object()) && value.empty());
}

// Tags have no order; an empty list and no field at all are the same to RabbitMQ.
bool Same(absl::string_view field, const Json& a, const Json& b) {
  if (Empty(a) && Empty(b)) return true;
  if (field == "internal") return (a == Json(true)) == (b == Json(true));  // listed only where it is set
  if (field != "tags" || !a.is_array() || !b.is_array()) return a == b;
  return std::set<Json>(a.begin(), a.end()) == std::set<Json>(b.begin(), b.end());
}

const Json& At(const Json& object, std::string_view field) {
  static const Json& none = *new Json();
  const auto at = object.is_object() ? object.find(field) : object.end();
  return at == object.end() ? none : *at;
}

std::string Shown(const std::string& name, const Json& value) {
  return Empty(value) ? "not set" : Cut(DumpJson(WithoutSecrets(value, name)), 120);
}

// Compares one declared object with the broker's.
class Pair {
 public:
  Pair(const DefinitionKind& kind, const Json& wanted, const Json& actual)
      : kind_(kind.key), changed_(actual) {
    for (const auto& [field, value] : wanted.items()) {
      if (field == "metadata" && value.is_object())
        Metadata(value, At(actual, field));
      else if (field == "arguments" || (field == "value" && value.is_object()))
        Inner(field, value, At(actual, field));
      else
        Field(field, value, At(actual, field));
    }
  }

  bool same() const { return differences_.empty(); }
  bool repairable() const { return repairable_; }
  std::string problem() const { return absl::StrJoin(differences_, "; "); }
  const Json& changed() const { return changed_; }

 private:
  // Records a difference; `fixed` means that it cannot be changed in place.
  void Differs(const std::string& name, const Json& wanted, const Json& actual, bool fixed) {
    if (name == "hashing_algorithm") return;
    const std::string is = Shown(name, actual), declared = Shown(name, wanted);
    if (name == "password_hash")
      differences_.emplace_back("has another password than declared");  // no hash is ever shown
    else if (is == declared && WithoutSecrets(wanted, name) != wanted)
      differences_.push_back(absl::StrCat(Cut(name, 80), " has another password than declared"));
    else
      differences_.push_back(
          absl::StrCat(Cut(name, 80), " is ", is, ", declared ", declared, fixed ? WhyLeft() : ""));
    repairable_ = repairable_ || !fixed;
  }

  const char* WhyLeft() const {
    return Fixed() ? " (cannot be changed in place)" : " (is only changed by hand)";
  }
  bool Fixed() const { return kind_ == "queues" || kind_ == "exchanges" || kind_ == "bindings"; }

  void Field(const std::string& field, const Json& wanted, const Json& actual) {
    if (Same(field, wanted, actual)) return;
    Differs(field, wanted, actual, Fixed());
    changed_[field] = wanted;
  }

  // Undeclared metadata fields are kept. With another default queue type, clients could no longer declare their existing queues.
  void Metadata(const Json& wanted, const Json& actual) {
    if (!actual.is_object()) changed_["metadata"] = Json::object();
    for (const auto& [field, value] : wanted.items()) {
      if (Same(field, value, At(actual, field))) continue;
      Differs(field, value, At(actual, field), field == "default_queue_type");
      changed_["metadata"][field] = value;
      // Older versions read these two beside the metadata first.
      if (field != "default_queue_type") changed_[field] = value;
    }
  }

  // Compares all arguments except x-queue-type: `type` covers it, and older queues lack the argument.
  void Inner(const std::string& field, const Json& wanted, const Json& actual) {
    std::set<std::string> names;
    for (const Json* side : {&wanted, &actual})
      if (side->is_object())
        for (const auto& [name, value] : side->items()) names.insert(name);
    for (const std::string& name : names) {
      if (name == "x-queue-type" || Same(name, At(wanted, name), At(actual, name))) continue;
      Differs(name, At(wanted, name), At(actual, name), Fixed());
    }
    changed_[field] = wanted;
  }

  const absl::string_view kind_;
  Json changed_;
  std::vector<std::string> differences_;
  bool repairable_ = false;
};

using Index = std::map<std::string, const Json*>;

Index IndexOf(const DefinitionKind& kind, const Json& definitions) {
  Index out;
  for (const Json& object : At(definitions, kind.key)) out.emplace(ObjectKey(kind, object), &object);
  return out;
}

}  // namespace

std::string Drift::ToString() const { return absl::StrCat(object, ": ", problem); }

Comparison Compare(const Json& wanted, const Json& absent, const Json& actual, bool only_missing) {
  Comparison out{.drift = {}, .repair = Json::object(), .removals = {}};
  for (const DefinitionKind& kind : DefinitionKinds()) {
    const Index there = IndexOf(kind, actual);
    for (const Json& object : At(wanted, kind.key)) {
      const auto at = there.find(ObjectKey(kind, object));
      if (at == there.end()) {
        out.drift.push_back({ObjectName(kind, object), "is missing", true});
        out.repair[kind.key].push_back(object);
        continue;
      }
      const Pair pair(kind, object, *at->second);
      if (pair.same()) continue;
      const bool repairable = pair.repairable() && !only_missing;
      out.drift.push_back({ObjectName(kind, object), pair.problem(), repairable});
      if (repairable) out.repair[kind.key].push_back(pair.changed());
    }
    for (const Json& object : At(absent, kind.key)) {
      const auto at = there.find(ObjectKey(kind, object));
      if (at == there.end()) continue;
      out.drift.push_back({ObjectName(kind, object), "exists, but is declared absent", true});
      out.removals.push_back({kind.key, *at->second});
    }
  }
  return out;
}

}  // namespace mainstay::rabbitmq
