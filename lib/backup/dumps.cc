#include "lib/backup/dumps.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "lib/age/age.h"
#include "lib/backup/json_time.h"
#include "lib/backup/left_out.h"
#include "lib/backup/object_reader.h"
#include "lib/backup/objects.h"
#include "lib/backup/zstd.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

constexpr size_t kMaxDumpFiles = 10000;
constexpr size_t kMaxPlainName = 63;
constexpr uint64_t kMaxDumpBytes = uint64_t{1} << 60;

MonoTime PartUntil() { return BootClock().Now() + kPartPatience; }

// "app-000001.dump.zst", "done.json"
bool IsOfDump(absl::string_view name) {
  if (name == "done.json") return true;
  absl::ConsumeSuffix(&name, kAgeSuffix);
  if (!absl::ConsumeSuffix(&name, ".dump.zst") && !absl::ConsumeSuffix(&name, ".sql.zst")) return false;
  const size_t dash = name.rfind('-');
  return dash != absl::string_view::npos && IsPlainName(name.substr(0, dash)) && name.size() - dash == 7 &&
         std::all_of(name.begin() + static_cast<ptrdiff_t>(dash) + 1, name.end(), absl::ascii_isdigit);
}

absl::StatusOr<DumpInfo::File> ReadFileInfo(const JsonView& view) {
  DumpInfo::File out;
  MAINSTAY_ASSIGN_OR_RETURN(out.database, view.StringOr("database", 256, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.stream.name, view.String("name", 64));
  if (!IsPlainName(out.stream.name)) return view.Wrong("name", "letters, digits and _");
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t parts, view.Uint("parts", kMaxParts));
  out.stream.parts = static_cast<uint32_t>(parts);
  MAINSTAY_ASSIGN_OR_RETURN(out.stream.bytes, view.Uint("bytes", kMaxDumpBytes));
  MAINSTAY_ASSIGN_OR_RETURN(out.stream.stored_bytes, view.Uint("stored_bytes", kMaxDumpBytes));
  MAINSTAY_ASSIGN_OR_RETURN(out.stream.encrypted, view.BoolOr("encrypted", false));
  return out;
}

// Deletes done.json first, so an interruption never leaves a partial dump that looks complete.
absl::Status DeleteDump(store::ObjectStore* store, const std::string& folder) {
  MAINSTAY_RETURN_IF_ERROR(store->Delete(folder + "done.json", PartUntil()));
  std::vector<std::string> names;
  const auto add = [&](const store::ObjectInfo& object) {
    names.push_back(object.name.substr(folder.size()));
  };
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(folder, "", add, PartUntil()));
  for (const std::string& name : names)
    if (IsOfDump(name)) MAINSTAY_RETURN_IF_ERROR(store->Delete(folder + name, PartUntil()));
  return absl::OkStatus();
}

absl::Status FetchStream(store::ObjectStore* store, const std::string& folder, const BackupStream& stream,
                         const Sink& write, BackupProgress* progress, const ProgressCallback& tell) {
  const uint64_t before = progress->bytes;
  const auto on_read = [&](uint64_t stored) {
    progress->stored_bytes += stored;
    tell(*progress);
  };
  const Sink counted = [&](absl::string_view piece) {
    progress->bytes += piece.size();
    return write(piece);
  };
  MAINSTAY_RETURN_IF_ERROR(ReadParts(store, folder, DumpPartName, stream, {.on_read = on_read}, counted));
  const uint64_t bytes = progress->bytes - before;
  if (bytes == stream.bytes) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(folder, DumpFileName(stream), " has ", bytes, " bytes, but ",
                                          stream.bytes, " were written"));
}

}  // namespace

uint64_t DumpInfo::bytes() const {
  uint64_t out = 0;
  for (const File& file : files) out += file.stream.bytes;
  return out;
}
uint64_t DumpInfo::stored_bytes() const {
  uint64_t out = 0;
  for (const File& file : files) out += file.stream.stored_bytes;
  return out;
}

std::string ToJson(const DumpInfo& info) {
  OrderedJson json = {{"dump", info.id},
                      {"started", FormatUtcMillis(info.started_ms)},
                      {"ended", FormatUtcMillis(info.ended_ms)},
                      {"server_version", info.server_version},
                      {"from_standby", info.from_standby},
                      {"files", OrderedJson::array()}};
  if (!info.system_id.empty()) json["system_id"] = info.system_id;
  for (const DumpInfo::File& f : info.files) {
    OrderedJson file = {{"name", f.stream.name},
                        {"parts", f.stream.parts},
                        {"bytes", f.stream.bytes},
                        {"stored_bytes", f.stream.stored_bytes}};
    if (!f.database.empty()) file["database"] = f.database;
    if (f.stream.encrypted) file["encrypted"] = true;
    json["files"].push_back(std::move(file));
  }
  WriteLeftOut(info.left_out, &json);
  return DumpJson(json) + "\n";
}

absl::StatusOr<DumpInfo> ParseDumpInfo(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxInfo));
  const JsonView view(&json, "done.json");
  DumpInfo out;
  MAINSTAY_ASSIGN_OR_RETURN(out.id, view.String("dump", 64));
  if (!IsId(out.id)) return view.Wrong("dump", "a name such as 20261224t001500z_7f3a");
  MAINSTAY_ASSIGN_OR_RETURN(out.system_id, view.StringOr("system_id", 64, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.started_ms, ReadTime(view, "started"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ended_ms, ReadTime(view, "ended"));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t version, view.Int("server_version", 130000, 999999));
  out.server_version = static_cast<int>(version);
  MAINSTAY_ASSIGN_OR_RETURN(out.from_standby, view.BoolOr("from_standby", false));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> files, view.Array("files", kMaxDumpFiles));
  MAINSTAY_ASSIGN_OR_RETURN(out.left_out, ReadLeftOut(view));
  std::set<std::string> names;
  for (const JsonView& file : files) {
    MAINSTAY_ASSIGN_OR_RETURN(DumpInfo::File read, ReadFileInfo(file));
    if (!names.insert(read.stream.name).second) return file.Wrong("name", "a unique name");
    out.files.push_back(std::move(read));
  }
  return out;
}

bool IsPlainName(absl::string_view name) {
  return !name.empty() && name.size() <= kMaxPlainName && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_';
  });
}

std::string DumpFolder(const std::string& cluster, const std::string& id) {
  return absl::StrCat(cluster, "/dumps/", id, "/");
}

std::string DumpFileName(const BackupStream& stream) {
  return stream.name + (stream.name == kGlobals ? ".sql" : ".dump");
}

std::string DumpPartName(const BackupStream& stream, uint32_t part) {
  return absl::StrFormat("%s-%06d%s.zst%s", stream.name, part, stream.name == kGlobals ? ".sql" : ".dump",
                         stream.encrypted ? kAgeSuffix : "");
}

absl::StatusOr<std::vector<DumpInfo>> ReadDumps(store::ObjectStore* store, const std::string& cluster,
                                                MonoTime deadline,
                                                std::map<std::string, std::string>* damaged) {
  std::vector<DumpInfo> out;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> ids,
                            ListBelow(store, absl::StrCat(cluster, "/dumps/"), deadline));
  for (const std::string& id : ids) {
    const std::string object = DumpFolder(cluster, id) + "done.json";
    const auto done = store::GetText(store, object, kMaxInfo, deadline);
    if (absl::IsNotFound(done.status())) continue;  // in progress, or abandoned
    if (!done.ok() && !IsDamage(done.status())) return done.status();
    absl::StatusOr<DumpInfo> info = done.ok() ? ParseDumpInfo(*done) : done.status();
    if (info.ok()) {
      info->id = id;
      out.push_back(*std::move(info));
    } else if (damaged != nullptr) {
      (*damaged)[id] = absl::StrCat(object, ": ", info.status().message());
    }
  }
  return out;
}

std::vector<DumpInfo> OwnDumps(const std::vector<DumpInfo>& all, const std::vector<std::string>& system_ids) {
  const auto own = [&](const DumpInfo& d) {
    return std::find(system_ids.begin(), system_ids.end(), d.system_id) != system_ids.end();
  };
  const auto other = [&](const DumpInfo& d) { return !d.system_id.empty() && !own(d); };
  if (std::none_of(all.begin(), all.end(), other)) return all;
  std::vector<DumpInfo> out;  // dumps without an identifier may be another cluster's
  std::copy_if(all.begin(), all.end(), std::back_inserter(out), own);
  return out;
}

absl::Status ExpireDumps(store::ObjectStore* store, const std::string& cluster,
                         const std::vector<std::string>& system_ids, size_t keep, int64_t now_ms) {
  std::map<std::string, std::string> damaged;
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<DumpInfo> everybodys,
                            ReadDumps(store, cluster, PartUntil(), &damaged));
  const std::vector<DumpInfo> complete = OwnDumps(everybodys, system_ids);
  std::set<std::string> done;
  for (const DumpInfo& dump : everybodys) done.insert(dump.id);
  for (const auto& [id, why] : damaged)
    if (complete.empty() ||
        id >= complete[complete.size() - std::min(complete.size(), std::max<size_t>(keep, 1))].id)
      done.insert(id);
  for (size_t i = 0; i + std::max<size_t>(keep, 1) < complete.size(); ++i)
    MAINSTAY_RETURN_IF_ERROR(DeleteDump(store, DumpFolder(cluster, complete[i].id)));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> all,
                            ListBelow(store, absl::StrCat(cluster, "/dumps/"), PartUntil()));
  const std::string limit = NewId(now_ms - kUnfinishedMs);
  for (const std::string& id : all) {
    if (done.count(id) == 0 && id < limit)
      MAINSTAY_RETURN_IF_ERROR(DeleteDump(store, DumpFolder(cluster, id)));
  }
  return absl::OkStatus();
}

absl::Status FetchDump(store::ObjectStore* store, const std::string& cluster, const DumpInfo& dump,
                       const std::string& dir, const ProgressCallback& tell) {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir, 0700));
  BackupProgress progress;
  for (const DumpInfo::File& file : dump.files) {
    const std::string path = absl::StrCat(dir, "/", DumpFileName(file.stream));
    const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!fd.valid()) return ErrnoStatus(errno, "creating", path);
    progress.doing = "fetching " + DumpFileName(file.stream);
    const Sink write = [&](absl::string_view piece) { return WriteFd(fd.get(), piece, path); };
    const absl::Status fetched =
        FetchStream(store, DumpFolder(cluster, dump.id), file.stream, write, &progress, tell);
    if (fetched.ok()) continue;
    unlink(path.c_str());
    return fetched;
  }
  return absl::OkStatus();
}

}  // namespace mainstay::backup
