#include "lib/engine/postgres/datadir/logical_slots.h"

#include <errno.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/sql/names.h"

namespace mainstay::engine::postgres {
namespace {

// Transaction IDs wrap around.
bool NotBefore(uint32_t a, uint32_t b) { return static_cast<int32_t>(a - b) >= 0; }

const LogicalSlot* Find(const std::vector<LogicalSlot>& list, const std::string& name) {
  const auto at =
      std::find_if(list.begin(), list.end(), [&](const LogicalSlot& s) { return s.name == name; });
  return at == list.end() ? nullptr : &*at;
}

std::string SlotFolder(const std::string& data_dir, const std::string& name) {
  return absl::StrCat(data_dir, "/pg_replslot/", name);
}

absl::Status RemoveAll(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? ErrnoStatus(error.value(), "remove", path) : absl::OkStatus();
}

}  // namespace

LogicalSteps PlanLogicalSlots(const LogicalView& view, const LogicalCopies& copies) {
  LogicalSteps steps;
  for (const auto& [name, copy] : copies) {
    const LogicalSlot* wanted = Find(view.of_leader, name);
    const LogicalSlot* here = Find(view.here, name);
    if (wanted == nullptr || wanted->lost || (here != nullptr && here->lost)) steps.drop.push_back(name);
  }
  for (const LogicalSlot& slot : view.of_leader) {
    if (slot.lost || IsTableSyncSlot(slot.name)) continue;
    const auto known = copies.find(slot.name);
    const LogicalSlot* here = Find(view.here, slot.name);
    if (here != nullptr && known == copies.end()) continue;  // a user created it here
    if (here == nullptr || here->lost) {
      // Without the WAL that it needs, the copy would be lost at once: wait until the consumer has advanced.
      if (slot.file.empty() || view.oldest_log == 0 || slot.restart < view.oldest_log) continue;
      steps.place.emplace_back(slot.name, slot.file);
      steps.copies[slot.name] = {};
      continue;
    }
    if (const uint64_t to = std::min(slot.confirmed, view.replayed); to > here->confirmed)
      steps.advance.emplace_back(slot.name, to);
    LogicalCopy copy = known->second;
    const bool kept = view.kept_for_us != 0 && NotBefore(here->catalog_xmin, view.kept_for_us);
    if (copy.needs == 0 && kept) copy.needs = slot.catalog_xmin;
    copy.safe =
        copy.needs != 0 && NotBefore(here->catalog_xmin, copy.needs) && here->confirmed <= slot.confirmed;
    steps.copies[slot.name] = copy;
  }
  return steps;
}

bool IsTableSyncSlot(absl::string_view name) {  // pg_16394_sync_16385_7043...
  const std::vector<absl::string_view> words = absl::StrSplit(name, '_');
  return words.size() == 5 && words[0] == "pg" && words[2] == "sync";
}

uint64_t WalSegmentStart(absl::string_view name, uint64_t segment_bytes) {
  uint32_t high = 0, low = 0;
  if (name.size() != 16 || segment_bytes == 0 || !absl::SimpleHexAtoi(name.substr(0, 8), &high) ||
      !absl::SimpleHexAtoi(name.substr(8), &low))
    return 0;
  return (static_cast<uint64_t>(high) << 32) + low * segment_bytes;
}

absl::Status PlaceSlotFile(const std::string& data_dir, const std::string& name, absl::string_view file) {
  MAINSTAY_ASSIGN_OR_RETURN(const SlotFile slot, ParseSlotFile(file));
  const bool good = std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '_';
  });
  const bool copied_as_file = slot.logical || absl::StartsWith(name, kArchiveSlotPrefix);
  if (slot.name != name || !copied_as_file || !good)
    return absl::InvalidArgumentError(absl::StrCat("no file of the slot ", name));
  const std::string folder = SlotFolder(data_dir, name);
  if (ReadFile(folder + "/state", 4096).value_or("") == file) return absl::OkStatus();
  // The server removes *.tmp at its start, and does not start with a slot that has no file.
  const std::string fresh = folder + ".tmp";
  MAINSTAY_RETURN_IF_ERROR(RemoveAll(fresh));
  MAINSTAY_RETURN_IF_ERROR(RemoveAll(folder));
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(fresh, 0700));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(fresh + "/state", file, {.mode = 0600}));
  if (rename(fresh.c_str(), folder.c_str()) != 0) return ErrnoStatus(errno, "rename", fresh);
  return SyncDir(data_dir + "/pg_replslot");
}

absl::Status RemoveSlotFile(const std::string& data_dir, const std::string& name) {
  const std::string folder = SlotFolder(data_dir, name);
  // Rename first: the server does not start with a half-deleted slot.
  if (rename(folder.c_str(), (folder + ".tmp").c_str()) != 0)
    return errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, "rename", folder);
  return RemoveAll(folder + ".tmp");
}

}  // namespace mainstay::engine::postgres
