#include "lib/election/persistent_state.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/json_object.h"
#include "lib/election/site_json.h"
#include "lib/election/upgrade_json.h"

namespace mainstay::election {

std::string EncodePersistentState(const PersistentState& m) {
  nlohmann::ordered_json j;
  j["v"] = 1;
  j["max_epoch"] = m.max_epoch;
  j["promised"] = m.promised;
  j["promised_to"] = m.promised_to;
  j["lineage"] = m.lineage;
  j["held"] = m.held;
  j["detached"] = m.detached;
  if (m.rolled_back) j["rolled_back"] = true;  // omitted when false, for older agents
  j["fenced"] = m.fenced;
  j["record_epoch"] = m.record_epoch;
  j["record_change"] = m.record_change;
  j["durability"] = ToString(m.durability);
  if (m.durability_asked.has_value())
    j["durability_asked"] = OrderedObject({{"mode", ToString(m.durability_asked->durability)},
                                           {"configured", ToString(m.durability_asked->configured)}});
  j["cluster_id"] = m.cluster_id;
  j["known"] = m.known;
  PutSite(m.site, &j);
  PutUpgrade(m.upgrade, &j);
  return DumpJson(j) + "\n";
}

namespace {

using Json = nlohmann::json;

bool Int(const Json& j, const char* name, int64_t* out) {
  auto it = j.find(name);
  if (it == j.end() || !it->is_number_integer() ||
      (it->is_number_unsigned() && it->get<uint64_t>() > INT64_MAX))
    return false;
  *out = it->get<int64_t>();
  return *out >= 0;
}
bool Bool(const Json& j, const char* name, bool* out) {
  auto it = j.find(name);
  if (it == j.end() || !it->is_boolean()) return false;
  *out = it->get<bool>();
  return true;
}
bool Text(const Json& j, const char* name, std::string* out) {
  auto it = j.find(name);
  if (it == j.end() || !it->is_string() || it->get_ref<const std::string&>().size() > 256) return false;
  *out = it->get<std::string>();
  return true;
}
bool Mode(const Json& j, const char* name, Durability* out) {
  std::string text;
  const std::optional<Durability> mode = Text(j, name, &text) ? ParseDurability(text) : std::nullopt;
  *out = mode.value_or(Durability::kGuarded);
  return mode.has_value();
}
bool Asked(const Json& j, const char* name, std::optional<DurabilityRequest>* out) {
  const auto it = j.find(name);
  if (it == j.end()) return true;
  out->emplace();
  return it->is_object() && Mode(*it, "mode", &(*out)->durability) &&
         Mode(*it, "configured", &(*out)->configured);
}
bool ReadNames(const Json& j, const char* name, std::vector<Name>* out) {
  auto it = j.find(name);
  if (it == j.end() || !it->is_array() || it->size() > 256) return false;
  for (const Json& n : *it) {
    if (!n.is_string() || n.get_ref<const std::string&>().size() > 64) return false;
    out->push_back(n.get<std::string>());
  }
  std::sort(out->begin(), out->end());
  return true;
}

}  // namespace

std::optional<PersistentState> DecodePersistentState(const std::string& text, std::string* problem) {
  constexpr size_t kMaxBytes = 64 * 1024;
  auto bad = [&](const std::string& what) -> std::optional<PersistentState> {
    *problem = "the election's state file is damaged (" + what +
               "): it holds promises that keep acknowledged writes safe; restore it, or re-initialise this "
               "member with `mainstay reinit`";
    return std::nullopt;
  };
  if (text.size() > kMaxBytes) return bad("larger than 64 KiB");
  const Json j = Json::parse(std::string_view(text), nullptr, false);
  if (!j.is_object()) return bad("not a JSON object");
  int64_t v = 0;
  if (!Int(j, "v", &v) || v < 1 || v > kNewestFormat) return bad("v: version 1 or 2 expected");
  PersistentState m;
  if (!Int(j, "max_epoch", &m.max_epoch)) return bad("max_epoch");
  if (!Int(j, "promised", &m.promised)) return bad("promised");
  if (!Text(j, "promised_to", &m.promised_to)) return bad("promised_to");
  if (!Int(j, "lineage", &m.lineage)) return bad("lineage");
  if (!Int(j, "held", &m.held)) return bad("held");
  if (!Bool(j, "detached", &m.detached)) return bad("detached");
  if (j.contains("rolled_back") && !Bool(j, "rolled_back", &m.rolled_back)) return bad("rolled_back");
  if (!Bool(j, "fenced", &m.fenced)) return bad("fenced");
  if (!Int(j, "record_epoch", &m.record_epoch)) return bad("record_epoch");
  if (!Int(j, "record_change", &m.record_change)) return bad("record_change");
  if (!Mode(j, "durability", &m.durability)) return bad("durability");
  if (!Asked(j, "durability_asked", &m.durability_asked)) return bad("durability_asked");
  if (!Text(j, "cluster_id", &m.cluster_id)) return bad("cluster_id");
  if (!ReadNames(j, "known", &m.known)) return bad("known");
  const absl::StatusOr<Site> site = ReadSite(JsonView(&j, "state"));
  if (!site.ok()) return bad("site");
  m.site = *site;
  const absl::StatusOr<Upgrade> upgrade = ReadUpgrade(JsonView(&j, "state"));
  if (!upgrade.ok()) return bad("upgrade");
  m.upgrade = *upgrade;
  return m;
}

}  // namespace mainstay::election
