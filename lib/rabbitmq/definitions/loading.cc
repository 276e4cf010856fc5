#include "lib/rabbitmq/definitions/loading.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/upkeep.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

constexpr size_t kMaxReport = size_t{1} << 20;
constexpr size_t kMaxSentence = 1000;
constexpr size_t kMaxKey = 4096;

using Keys = std::set<std::pair<std::string, std::string>>;  // kind, ObjectKey

Keys KeysOf(const Json& definitions) {
  Keys out;
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = definitions.find(kind.key); list != definitions.end())
      for (const Json& object : *list) out.emplace(kind.key, ObjectKey(kind, object));
  return out;
}

void Add(LoadReport::Rejection refused, LoadReport* report) {
  refused.sentence = Cut(refused.sentence, kMaxSentence);
  if (report->refused.size() == kMaxRefused || refused.key.size() > kMaxKey)
    ++report->more;
  else
    report->refused.push_back(std::move(refused));
}

// Names a missing dependency of `object`: "needs exchange delayed, which was refused"; "": none found.
std::string Lacks(const DefinitionKind& kind, const Json& object, const Keys& there, const Keys& refused) {
  std::vector<std::pair<const char*, Json>> needs;
  const Json vhost = object.value("vhost", Json());
  if (vhost.is_string()) needs.emplace_back("vhosts", Json{{"name", vhost}});
  if (object.contains("user")) needs.emplace_back("users", Json{{"name", object["user"]}});
  if (kind.key == absl::string_view("bindings")) {
    const bool exchange = TextOf(object, "destination_type") == "exchange";
    needs.emplace_back("exchanges", Json{{"name", object["source"]}, {"vhost", vhost}});
    needs.emplace_back(exchange ? "exchanges" : "queues",
                       Json{{"name", object["destination"]}, {"vhost", vhost}});
  }
  for (const auto& [other, needed] : needs) {
    const DefinitionKind& need = *FindKind(other);
    const std::string name = TextOf(needed, "name");
    // Built-in exchanges are never listed.
    if (other == absl::string_view("exchanges") && (name.empty() || absl::StartsWith(name, "amq."))) continue;
    const std::pair<std::string, std::string> key(other, ObjectKey(need, needed));
    if (there.count(key) > 0) continue;
    return absl::StrCat("needs ", need.name, " ", Cut(name, 120), ", which ",
                        refused.count(key) > 0 ? "was refused" : "does not exist");
  }
  return "";
}

}  // namespace

absl::StatusOr<LoadReport> LoadDefinitions(Declarer* declarer, absl::string_view text,
                                           const std::string& own_user,
                                           const std::vector<std::string>& kept_users) {
  MAINSTAY_ASSIGN_OR_RETURN(ForeignDefinitions read, ReadForeignDefinitions(text));
  Json wanted = WithoutUser(std::move(read.definitions), own_user);
  if (const auto users = wanted.find("users"); users != wanted.end()) {
    Json others = Json::array();
    for (Json& user : *users)
      if (std::find(kept_users.begin(), kept_users.end(), TextOf(user, "name")) == kept_users.end())
        others.push_back(std::move(user));
    *users = std::move(others);
  }
  LoadReport out;
  for (std::string& problem : read.problems) Add({.sentence = std::move(problem)}, &out);
  out.objects = read.problems.size();
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = wanted.find(kind.key); list != wanted.end()) out.objects += list->size();
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Refusal> refused, declarer->Import(wanted));
  // The import counts as done even if the broker cannot list the result:
  // repeating it would undo later changes.
  const absl::StatusOr<Json> actual = declarer->Read();
  if (!actual.ok()) out.unverified = Cut(actual.status().message(), kMaxSentence);
  const Keys there = KeysOf(actual.ok() ? *actual : wanted);
  Keys reported;
  const auto add_refusal = [&](const DefinitionKind& kind, const Json& object, absl::string_view reason) {
    const std::pair<std::string, std::string> key(kind.key, ObjectKey(kind, object));
    if (!reported.insert(key).second) return;
    const auto place = read.places.find(key);
    const std::string needs = actual.ok() ? Lacks(kind, object, there, reported) : "";
    Add({.sentence = absl::StrCat(place == read.places.end() ? kind.key : place->second, " (",
                                  ObjectName(kind, object), "): ", needs.empty() ? reason : needs),
         .kind = key.first,
         .key = key.second,
         .missing = there.count(key) == 0},
        &out);
  };
  for (const Refusal& r : refused) add_refusal(*FindKind(r.kind), r.object, r.reason);
  // The broker reports success for some objects that it does not create.
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = wanted.find(kind.key); list != wanted.end())
      for (const Json& object : *list)
        if (there.count({kind.key, ObjectKey(kind, object)}) == 0)
          add_refusal(kind, object, "the broker accepted it but did not create it");
  return out;
}

absl::Status Recheck(Declarer* declarer, LoadReport* report) {
  if (!report->unverified.empty()) return absl::OkStatus();  // more than the broker can list
  MAINSTAY_ASSIGN_OR_RETURN(const Json actual, declarer->Read());
  const Keys there = KeysOf(actual);
  std::erase_if(report->refused, [&](const LoadReport::Rejection& r) {
    return r.missing && there.count({r.kind, r.key}) > 0;
  });
  return absl::OkStatus();
}

// ---- kept in the broker ----

namespace {

// The environment of an application that does not run, so `rabbitmqctl environment` does not list it.
const Term& Place() {
  static const Term& place = *new Term(Term::Atom("mainstay"));
  return place;
}

}  // namespace

std::string SourceOf(absl::string_view text) { return absl::StrCat(absl::Hex(Fnv1a64(text))); }

std::string EncodeReport(const LoadReport& report) {
  Json refused = Json::array();
  for (const LoadReport::Rejection& r : report.refused)
    refused.push_back({{"sentence", r.sentence}, {"kind", r.kind}, {"key", r.key}, {"missing", r.missing}});
  return DumpJson(Json{{"objects", report.objects},
                       {"more", report.more},
                       {"unverified", report.unverified},
                       {"source", report.source},
                       {"refused", std::move(refused)}});
}

absl::StatusOr<LoadReport> DecodeReport(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxReport));
  const JsonView in(&json, "report");
  LoadReport out;
  MAINSTAY_ASSIGN_OR_RETURN(out.objects, in.Int("objects", 0, int64_t{1} << 40));
  MAINSTAY_ASSIGN_OR_RETURN(out.more, in.Int("more", 0, int64_t{1} << 40));
  MAINSTAY_ASSIGN_OR_RETURN(out.unverified, in.StringOr("unverified", kMaxSentence + 3, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.source, in.StringOr("source", kMaxSentence, ""));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> refused, in.Array("refused", kMaxRefused));
  for (const JsonView& r : refused) {
    LoadReport::Rejection& one = out.refused.emplace_back();
    MAINSTAY_ASSIGN_OR_RETURN(one.sentence, r.String("sentence", kMaxSentence + 3));
    MAINSTAY_ASSIGN_OR_RETURN(one.kind, r.String("kind", kMaxSentence));
    MAINSTAY_ASSIGN_OR_RETURN(one.key, r.String("key", kMaxKey));
    MAINSTAY_ASSIGN_OR_RETURN(one.missing, r.Bool("missing"));
  }
  return out;
}

absl::StatusOr<std::optional<LoadReport>> RecallReport(erlang::Caller* caller) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Term kept,
      caller->Call("application", "get_env", {Place(), Term::Atom("definitions")}, kReadDeadline));
  if (!kept.IsTuple(2, "ok")) return std::optional<LoadReport>();
  MAINSTAY_ASSIGN_OR_RETURN(LoadReport report, DecodeReport(kept.items()[1].text()));
  return std::optional<LoadReport>(std::move(report));
}

absl::Status KeepReport(erlang::Caller* caller, const LoadReport& report) {
  return caller
      ->Call("application", "set_env",
             {Place(), Term::Atom("definitions"), Term::Binary(EncodeReport(report))}, kReadDeadline)
      .status();
}

}  // namespace mainstay::rabbitmq
