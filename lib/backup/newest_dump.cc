#include "lib/backup/newest_dump.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/backup/dumps.h"
#include "lib/backup/objects.h"
#include "lib/backup/patient_store.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

// "": none. Sizes tell, because a cluster may have thousands of databases.
absl::StatusOr<std::string> MissingOfDump(store::ObjectStore* store, const std::string& folder,
                                          const DumpInfo& dump) {
  uint64_t bytes = 0;
  const auto add = [&](const store::ObjectInfo& object) {
    if (object.name != folder + "done.json") bytes += object.size;
  };
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(folder, "", add, kNoDeadlineOfItsOwn));
  if (bytes >= dump.stored_bytes()) return "";
  return absl::StrCat(folder, " has ", bytes, " of ", dump.stored_bytes(), " bytes");
}

}  // namespace

absl::StatusOr<NewestDump> FindNewestDump(store::ObjectStore* store, const std::string& cluster,
                                          const std::string& system_id, const std::string& known) {
  const std::string dumps = cluster + "/dumps/";
  std::vector<std::string> ids;
  const auto note = [&](const store::ObjectInfo& object) {
    absl::string_view id = absl::string_view(object.name).substr(dumps.size());
    if (absl::ConsumeSuffix(&id, "/done.json") && IsId(id)) ids.emplace_back(id);
  };
  MAINSTAY_RETURN_IF_ERROR(
      store->ListAll(dumps, known.empty() ? "" : dumps + known, note, kNoDeadlineOfItsOwn));
  bool others = false;  // another cluster writes here, so a dump without an identifier may be its
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    const std::string folder = DumpFolder(cluster, *id);
    const auto text = store::GetText(store, folder + "done.json", kMaxInfo, kNoDeadlineOfItsOwn);
    if (!text.ok() && !absl::IsNotFound(text.status()) && !IsDamage(text.status())) return text.status();
    const absl::StatusOr<DumpInfo> dump = text.ok() ? ParseDumpInfo(*text) : text.status();
    if (!dump.ok()) continue;
    others = others || (!dump->system_id.empty() && dump->system_id != system_id);
    if (dump->system_id != system_id && others) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const std::string lost, MissingOfDump(store, folder, *dump));
    return NewestDump{*id, dump->started_ms, lost};
  }
  if (known.empty()) return NewestDump{};
  return NewestDump{"", 0, DumpFolder(cluster, known) + "done.json is missing or damaged"};
}

}  // namespace mainstay::backup
