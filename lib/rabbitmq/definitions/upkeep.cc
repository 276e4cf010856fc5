#include "lib/rabbitmq/definitions/upkeep.h"

#include <algorithm>
#include <map>

#include <set>
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/topology.h"

namespace mainstay::rabbitmq {
namespace {

struct Findings {
  UpkeepReport report;
  Comparison comparison;
};

// A retired user is kept while it has connections; once idle for long enough, it counts as drift.
absl::Status InspectFormerUser(Declarer* declarer, const FormerUser& user, const Declaration& declared,
                               Findings* out) {
  const std::string object = absl::StrCat("user ", user.name);
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t connections, declarer->Connections(user.name));
  if (connections == 0) out->report.idle.push_back(user.name);
  if (connections == 0 && declared.may_go(user.name)) {
    out->report.drift.push_back({object, absl::StrCat("was replaced by ", user.current, " in account ",
                                                      user.account, " and is no longer used")});
    out->comparison.removals.push_back({"users", {{"name", user.name}}});
    return absl::OkStatus();
  }
  out->report.notes.push_back(absl::StrCat(object, " was replaced by ", user.current, " in account ",
                                           user.account, ": ", connections, " connections still use it"));
  return absl::OkStatus();
}

absl::StatusOr<Findings> InspectBroker(Declarer* declarer, const Topology& topology,
                                       const Declaration& declared) {
  Findings out;
  out.report.declared = topology.size();
  MAINSTAY_ASSIGN_OR_RETURN(const Json actual, declarer->Read());
  WantedDefinitions wanted = ResolveUsers(topology, actual, declared.read);
  SetQueueTypes(actual, &wanted.definitions);
  out.comparison = Compare(wanted.definitions, topology.absent, actual, /*only_missing=*/false);
  out.report.drift = std::move(wanted.problems);
  out.report.drift.insert(out.report.drift.end(), out.comparison.drift.begin(), out.comparison.drift.end());
  for (const FormerUser& user : wanted.former)
    MAINSTAY_RETURN_IF_ERROR(InspectFormerUser(declarer, user, declared, &out));
  return out;
}

// Describes the differences of `before` that are gone in `after`.
std::vector<std::string> Done(const std::vector<Drift>& before, const std::vector<Drift>& after) {
  std::vector<std::string> out;
  std::set<std::string> left;
  for (const Drift& d : after) left.insert(d.object);
  for (const Drift& d : before)
    if (!left.contains(d.object)) out.push_back(absl::StrCat(d.ToString(), ": repaired"));
  return out;
}

// Object -> why the broker refused it.
std::map<std::string, std::string> Reasons(const std::vector<Refusal>& refused) {
  std::map<std::string, std::string> out;
  for (const Refusal& r : refused) out.emplace(ObjectName(*FindKind(r.kind), r.object), r.reason);
  return out;
}

}  // namespace

absl::StatusOr<UpkeepReport> CompareTopology(Declarer* declarer, const Declaration& declared) {
  MAINSTAY_ASSIGN_OR_RETURN(const Topology topology, ParseTopology(declared.topology));
  MAINSTAY_ASSIGN_OR_RETURN(Findings inspection, InspectBroker(declarer, topology, declared));
  return std::move(inspection.report);
}

absl::StatusOr<UpkeepReport> RepairTopology(Declarer* declarer, const Declaration& declared) {
  MAINSTAY_ASSIGN_OR_RETURN(const Topology topology, ParseTopology(declared.topology));
  MAINSTAY_ASSIGN_OR_RETURN(const Findings before, InspectBroker(declarer, topology, declared));
  if (before.report.drift.empty()) return before.report;
  std::map<std::string, std::string> failures;  // object -> why it is left
  const auto refused = declarer->Import(before.comparison.repair);
  if (refused.ok()) failures = Reasons(*refused);
  for (const Removal& r : before.comparison.removals) {
    const absl::Status removed = declarer->Remove(r);
    if (!removed.ok()) failures[ObjectName(*FindKind(r.kind), r.object)] = std::string(removed.message());
  }
  MAINSTAY_ASSIGN_OR_RETURN(Findings after, InspectBroker(declarer, topology, declared));
  for (Drift& d : after.report.drift) {
    if (const auto why = failures.find(d.object); why != failures.end())
      absl::StrAppend(&d.problem, "; ", why->second);
    else if (d.repairable && !refused.ok())
      absl::StrAppend(&d.problem, "; ", refused.status().message());
  }
  after.report.done = Done(before.report.drift, after.report.drift);
  return std::move(after.report);
}

Json WithoutUser(Json definitions, const std::string& user) {
  if (user.empty()) return definitions;
  for (const char* kind : {"users", "permissions", "topic_permissions"}) {
    const auto list = definitions.find(kind);
    if (list == definitions.end()) continue;
    Json kept = Json::array();
    for (Json& object : *list)
      if (TextOf(object, "name") != user && TextOf(object, "user") != user) kept.push_back(std::move(object));
    *list = std::move(kept);
  }
  return definitions;
}

absl::StatusOr<UpkeepReport> RestoreDefinitions(Declarer* declarer, const Json& definitions,
                                                const std::string& own_user) {
  const Json wanted = WithoutUser(definitions, own_user);
  UpkeepReport out;
  for (const DefinitionKind& kind : DefinitionKinds())
    if (const auto list = wanted.find(kind.key); list != wanted.end()) out.declared += list->size();
  const Json none = Json::object();
  MAINSTAY_ASSIGN_OR_RETURN(const Json before, declarer->Read());
  Comparison missing = Compare(wanted, none, before, /*only_missing=*/true);
  if (wanted.contains("rabbitmq_version")) missing.repair["rabbitmq_version"] = wanted["rabbitmq_version"];
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Refusal> refused, declarer->Import(missing.repair));
  MAINSTAY_ASSIGN_OR_RETURN(const Json after, declarer->Read());
  out.drift = Compare(wanted, none, after, /*only_missing=*/true).drift;
  const std::map<std::string, std::string> reasons = Reasons(refused);
  for (Drift& d : out.drift)
    if (const auto why = reasons.find(d.object); why != reasons.end())
      absl::StrAppend(&d.problem, "; ", why->second);
  out.done = Done(missing.drift, out.drift);
  return out;
}

absl::Status EnableFlagsSafely(Declarer* declarer, const std::vector<std::string>& members,
                               const std::vector<std::string>& running) {
  if (members.empty() || running.size() < members.size())
    return absl::FailedPreconditionError(
        absl::StrCat(running.size(), " of ", members.size(),
                     " members run: a flag needs all of them; try again when they do"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> versions, declarer->Versions(members));
  for (const std::string& version : versions)
    if (version != versions.front())
      return absl::FailedPreconditionError(absl::StrCat("the members have different versions (",
                                                        absl::StrJoin(versions, ", "),
                                                        "): finish the upgrade first"));
  return declarer->EnableFlags();
}

}  // namespace mainstay::rabbitmq
