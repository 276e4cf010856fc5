#include "lib/rabbitmq/definitions/initial_restore.h"

#include <unistd.h>
#include <algorithm>
#include <array>
#include <vector>

#include <map>
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/control/control.h"
#include "lib/rabbitmq/control/parse.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "lib/rabbitmq/definitions/upkeep.h"

namespace mainstay::rabbitmq {
namespace {

using erlang::Term;

// Parameters that begin with "internal" are neither backed up nor imported.
constexpr char kRestoreParameter[] = "internal_mainstay_restore";
constexpr size_t kMaxRecordText = 900;
constexpr std::array<const char*, 6> kStates = {"none", "pending",    "failed",
                                                "done", "incomplete", "abandoned"};

// The broker's own export fails on a parameter that is not valid UTF-8.
std::string RecordText(absl::string_view sentence) {
  std::string out(sentence.substr(0, kMaxRecordText));
  std::replace_if(
      out.begin(), out.end(), [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
  return out;
}

absl::StatusOr<RestoreRecord> WriteRecord(erlang::Caller* caller, const std::string& cluster_id,
                                          const RestoreRecord& record) {
  const std::string text = EncodeRestoreRecord(record, cluster_id);
  MAINSTAY_ASSIGN_OR_RETURN(const Term answer, caller->Call("rabbit_runtime_parameters", "set_global",
                                                            {Term::Atom(kRestoreParameter),
                                                             Term::Binary(text), Term::Binary("mainstay")},
                                                            kReadDeadline));
  MAINSTAY_RETURN_IF_ERROR(ParseDone(answer));
  return DecodeRestoreRecord(text, cluster_id);
}

bool IsUnset(const Json& value) {
  const Json factory = {false, "", "classic", "undefined", "Default virtual host"};
  return value.empty() || std::find(factory.begin(), factory.end(), value) != factory.end();
}

// A new cluster already has the vhost "/" and an administrator. Returns those objects of `actual` that gain settings in `field` from the backup.
Json FillUnset(const char* kind, const char* field, const Json& backup, const Json& actual) {
  std::map<std::string, Json> saved;
  for (const Json& object : backup.value(kind, Json::array()))
    saved[TextOf(object, "name")] = object.value(field, Json());
  Json out = Json::array();
  for (Json object : actual.at(kind)) {
    const Json& settings = saved[TextOf(object, "name")];
    if (!settings.is_object()) continue;
    if (!object[field].is_object()) object[field] = Json::object();
    const Json before = object[field];
    for (const auto& [name, value] : settings.items())
      if (IsUnset(object[field][name])) object[field][name] = value;
    if (object[field] != before) out.push_back(std::move(object));
  }
  return out;
}

std::string FirstOf(std::vector<std::string> all) {
  constexpr size_t kShown = 3;
  if (all.size() > kShown) {
    all[kShown] = absl::StrCat("and ", all.size() - kShown, " more");
    all.resize(kShown + 1);
  }
  return absl::StrJoin(all, ", ");
}

absl::StatusOr<RestoreRecord> ImportBackup(erlang::Caller* caller,
                                           const absl::StatusOr<FetchedBackup>& fetched,
                                           const std::string& own_user) {
  if (!fetched.ok()) return fetched.status();
  MAINSTAY_ASSIGN_OR_RETURN(const Json definitions, ReadDefinitions(fetched->text));
  Declarer declarer(caller);
  MAINSTAY_ASSIGN_OR_RETURN(const Json actual, declarer.Read());
  const Json filled = {{"vhosts", FillUnset("vhosts", "metadata", definitions, actual)},
                       {"users", FillUnset("users", "limits", definitions, actual)}};
  MAINSTAY_RETURN_IF_ERROR(declarer.Import(filled).status());  // what it refuses differs below
  MAINSTAY_ASSIGN_OR_RETURN(const UpkeepReport report, RestoreDefinitions(&declarer, definitions, own_user));
  std::string sentence =
      absl::StrCat("created ", report.done.size(), " of ", report.declared, " objects from ", fetched->name);
  std::vector<std::string> refused, kept;
  for (const Drift& d : report.drift)
    (d.repairable ? refused : kept).push_back(d.repairable ? d.ToString() : d.object);
  std::reverse(kept.begin(), kept.end());  // users last: their hashes always differ
  if (!refused.empty()) absl::StrAppend(&sentence, "; the broker refused: ", FirstOf(refused));
  if (!kept.empty()) absl::StrAppend(&sentence, "; kept with other settings: ", FirstOf(kept));
  return RestoreRecord{refused.empty() ? RestoreRecord::kDone : RestoreRecord::kIncomplete, sentence};
}

// Each step may take minutes, in which another leader may finish. Its record must stand.
absl::StatusOr<RestoreRecord> AttemptRestore(erlang::Caller* caller, const std::string& cluster_id,
                                             const InitialRestore& restore) {
  const absl::StatusOr<FetchedBackup> fetched = restore.fetch();
  if (absl::IsCancelled(fetched.status())) return fetched.status();
  MAINSTAY_ASSIGN_OR_RETURN(RestoreRecord record, ReadRestoreRecord(caller, cluster_id));
  if (!record.unfinished()) return record;
  const absl::StatusOr<RestoreRecord> imported = ImportBackup(caller, fetched, restore.own_user);
  const RestoreRecord next =
      imported.value_or(RestoreRecord{RestoreRecord::kFailed, RecordText(imported.status().message())});
  MAINSTAY_ASSIGN_OR_RETURN(record, ReadRestoreRecord(caller, cluster_id));
  if (!record.unfinished() || record == next) return record;
  return WriteRecord(caller, cluster_id, next);
}

}  // namespace

std::string EncodeRestoreRecord(const RestoreRecord& record, absl::string_view cluster_id) {
  return absl::StrCat(cluster_id, " ", kStates.at(record.state), " ", RecordText(record.sentence));
}

RestoreRecord DecodeRestoreRecord(absl::string_view text, absl::string_view cluster_id) {
  for (size_t i = 0; i < kStates.size(); ++i)
    if (absl::ConsumePrefix(&text, absl::StrCat(cluster_id, " ", kStates.at(i), " ")))
      return {static_cast<RestoreRecord::State>(i), RecordText(text)};
  return {};
}

absl::StatusOr<RestoreRecord> ReadRestoreRecord(erlang::Caller* caller, const std::string& cluster_id) {
  MAINSTAY_ASSIGN_OR_RETURN(const Term value, caller->Call("rabbit_runtime_parameters", "value_global",
                                                           {Term::Atom(kRestoreParameter)}, kReadDeadline));
  return value.kind() == Term::Kind::kBinary ? DecodeRestoreRecord(value.text(), cluster_id)
                                             : RestoreRecord();
}

absl::StatusOr<RestoreRecord> AdvanceRestore(erlang::Caller* caller, const InitialRestore& restore) {
  const absl::Status noted = ReadFile(restore.note_file, kMaxRecordText).status();
  if (!noted.ok() && !absl::IsNotFound(noted)) return noted;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string cluster_id, Control(caller, restore.node).ClusterId());
  MAINSTAY_ASSIGN_OR_RETURN(RestoreRecord record, ReadRestoreRecord(caller, cluster_id));
  if (record.state == RestoreRecord::kNone && noted.ok()) {
    MAINSTAY_ASSIGN_OR_RETURN(record, WriteRecord(caller, cluster_id, {RestoreRecord::kPending, ""}));
  }
  if (record.unfinished() && !restore.wanted) {
    MAINSTAY_ASSIGN_OR_RETURN(record, WriteRecord(caller, cluster_id, {RestoreRecord::kAbandoned, ""}));
  }
  if (record.unfinished() && restore.fetch) {
    MAINSTAY_ASSIGN_OR_RETURN(record, AttemptRestore(caller, cluster_id, restore));
  }
  // A note that stays does no harm: the record overrules it.
  if (noted.ok() && !record.unfinished()) unlink(restore.note_file.c_str());
  return record;
}

}  // namespace mainstay::rabbitmq
