// Reads and writes done.json, the metadata of a base backup, and computes the disk space for its restore.
#include <algorithm>

#include "absl/strings/str_format.h"
#include "lib/age/age.h"
#include "lib/backup/json_time.h"
#include "lib/backup/left_out.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::backup {
namespace {

using engine::postgres::FormatLsn;
using engine::postgres::ParseLsn;

constexpr size_t kMaxStreams = 10000, kMaxKeys = 1000;
constexpr uint64_t kMaxBytes = uint64_t{1} << 60;
constexpr uint64_t kMinBlockBytes = 1024, kMaxBlockBytes = 32768;  // that a server can be built with

absl::StatusOr<uint64_t> Position(const JsonView& view, const char* key) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, view.String(key, 32));
  const auto lsn = ParseLsn(text);
  if (!lsn) return view.Wrong(key, "a position such as 0/3000028");
  return *lsn;
}

absl::StatusOr<BackupStream> ReadStream(const JsonView& view) {
  BackupStream out;
  MAINSTAY_ASSIGN_OR_RETURN(out.name, view.String("name", 64));
  if (!store::IsObjectName(out.name) || out.name.find('/') != std::string::npos)
    return view.Wrong("name", "a part of an object's name");
  MAINSTAY_ASSIGN_OR_RETURN(out.location, view.StringOr("location", 4096, ""));
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t parts, view.Uint("parts", kMaxParts));
  out.parts = static_cast<uint32_t>(parts);
  MAINSTAY_ASSIGN_OR_RETURN(out.bytes, view.Uint("bytes", kMaxBytes));
  MAINSTAY_ASSIGN_OR_RETURN(out.stored_bytes, view.Uint("stored_bytes", kMaxBytes));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t data, view.IntOr("data_bytes", 0, int64_t{kMaxBytes}, 0));
  out.data_bytes = static_cast<uint64_t>(data);
  MAINSTAY_ASSIGN_OR_RETURN(out.encrypted, view.BoolOr("encrypted", false));
  return out;
}

absl::Status ReadPlace(const JsonView& view, BackupInfo* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->snapshot_of, view.StringOr("snapshot_of", 128, ""));
  if (!out->snapshot_of.empty() && IsId(out->id) && IsReplicationId(out->archive)) {
    MAINSTAY_ASSIGN_OR_RETURN(out->end, view.Uint("offset", UINT64_MAX));
    out->start = out->end;
    return absl::OkStatus();
  }
  out->snapshot_of.clear();
  if (!IsId(out->id) || !IsId(out->archive))
    return view.Wrong("backup", "a name such as 20261224t001500z_7f3a");
  MAINSTAY_ASSIGN_OR_RETURN(out->start, Position(view, "start"));
  MAINSTAY_ASSIGN_OR_RETURN(out->end, Position(view, "end"));
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t timeline, view.Uint("timeline", UINT32_MAX));
  out->timeline = static_cast<uint32_t>(timeline);
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t end_timeline, view.IntOr("end_timeline", 0, UINT32_MAX, 0));
  out->end_timeline = static_cast<uint32_t>(end_timeline);
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t version, view.Int("server_version", 130000, 999999));
  out->server_version = static_cast<int>(version);
  if (out->timeline == 0 || out->end < out->start) return view.Wrong("end", "a position after `start`");
  return absl::OkStatus();
}

OrderedJson StreamJson(const BackupStream& s) {
  OrderedJson out = {
      {"name", s.name}, {"parts", s.parts}, {"bytes", s.bytes}, {"stored_bytes", s.stored_bytes}};
  if (!s.location.empty()) out["location"] = s.location;
  if (s.data_bytes != 0) out["data_bytes"] = s.data_bytes;
  if (s.encrypted) out["encrypted"] = true;
  return out;
}

absl::Status ReadIncrement(const JsonView& view, BackupInfo* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->builds_on, view.StringOr("builds_on", 64, ""));
  if (out->builds_on.empty()) return absl::OkStatus();
  // Requiring an earlier id rules out cycles.
  if (!IsId(out->builds_on) || out->builds_on >= out->id)
    return view.Wrong("builds_on", "the name of an earlier backup");
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t block, view.Uint("block_bytes", kMaxBlockBytes));
  if (block < kMinBlockBytes || (block & (block - 1)) != 0)
    return view.Wrong("block_bytes", "a power of two from 1024 to 32768");
  out->block_bytes = static_cast<uint32_t>(block);
  return absl::OkStatus();
}

}  // namespace

std::string PartName(const BackupStream& stream, uint32_t part) {
  const bool tar = stream.name != kManifest && stream.name != kFileList;
  return absl::StrFormat("%s-%06d%s.zst%s", stream.name, part, tar ? ".tar" : "",
                         stream.encrypted ? kAgeSuffix : "");
}

std::vector<const BackupInfo*> BackupInfo::Chain() const {
  std::vector<const BackupInfo*> out;
  for (const BackupInfo* b = this; b != nullptr; b = b->former.get()) out.push_back(b);
  std::reverse(out.begin(), out.end());
  return out;
}
uint64_t BackupInfo::chain_stored_bytes() const {
  uint64_t out = 0;
  for (const BackupInfo* b : Chain()) out += b->stored_bytes();
  return out;
}
uint64_t BackupInfo::data_bytes() const {
  uint64_t out = 0;
  for (const BackupStream& s : streams) out += std::max(s.bytes, s.data_bytes);
  return out;
}
uint64_t BackupInfo::AllRoomNeeded() const {
  uint64_t out = 0;
  for (const auto& [stream, bytes] : RoomNeeded()) out += bytes;
  return out;
}
std::map<std::string, uint64_t> BackupInfo::RoomNeeded() const {
  std::map<std::string, uint64_t> have, most;
  for (const BackupInfo* b : Chain()) {
    for (const BackupStream& s : b->streams) {
      // An increment is unpacked beside the previous files; only afterwards are some of those deleted.
      most[s.name] = std::max(most[s.name], have[s.name] + s.bytes);
      have[s.name] = std::max(s.bytes, s.data_bytes);
    }
  }
  return most;
}

bool BackupInfo::encrypted() const {
  return std::any_of(streams.begin(), streams.end(), [](const BackupStream& s) { return s.encrypted; });
}
std::vector<std::string> BackupInfo::Tablespaces() const {
  std::vector<std::string> out;
  for (const BackupStream& s : streams)
    if (s.location.starts_with('/')) out.push_back(s.name);
  std::sort(out.begin(), out.end());
  return out;
}
uint64_t BackupInfo::bytes() const {
  uint64_t out = 0;
  for (const BackupStream& s : streams) out += s.bytes;
  return out;
}
uint64_t BackupInfo::stored_bytes() const {
  uint64_t out = 0;
  for (const BackupStream& s : streams) out += s.stored_bytes;
  return out;
}

std::string ToJson(const BackupInfo& info) {
  OrderedJson json = {{"backup", info.id},
                      {"archive", info.archive},
                      {"start", FormatLsn(info.start)},
                      {"end", FormatLsn(info.end)},
                      {"timeline", info.timeline},
                      {"started", FormatUtcMillis(info.started_ms)},
                      {"ended", FormatUtcMillis(info.ended_ms)},
                      {"server_version", info.server_version},
                      {"from_standby", info.from_standby}};
  if (!info.snapshot_of.empty()) {
    for (const char* of_wal : {"start", "end", "timeline", "server_version"}) json.erase(of_wal);
    json["snapshot_of"] = info.snapshot_of;
    json["offset"] = info.end;
  }
  if (info.end_timeline != 0) json["end_timeline"] = info.end_timeline;
  if (!info.keys.empty()) json["keys"] = info.keys;
  json["streams"] = OrderedJson::array();
  for (const BackupStream& s : info.streams) json["streams"].push_back(StreamJson(s));
  WriteLeftOut(info.left_out, &json);
  if (info.file_list.parts > 0) json["file_list"] = StreamJson(info.file_list);
  if (!info.builds_on.empty()) {
    json["builds_on"] = info.builds_on;
    json["block_bytes"] = info.block_bytes;
  }
  return DumpJson(json) + "\n";
}

absl::StatusOr<BackupInfo> ParseBackupInfo(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxInfo));
  const JsonView view(&json, "done.json");
  BackupInfo out;
  MAINSTAY_ASSIGN_OR_RETURN(out.id, view.String("backup", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.archive, view.String("archive", 64));
  MAINSTAY_RETURN_IF_ERROR(ReadPlace(view, &out));
  if (view.Has("keys")) {
    MAINSTAY_ASSIGN_OR_RETURN(out.keys, view.Strings("keys", kMaxKeys, 64));
  }
  MAINSTAY_ASSIGN_OR_RETURN(out.started_ms, ReadTime(view, "started"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ended_ms, ReadTime(view, "ended"));
  MAINSTAY_ASSIGN_OR_RETURN(out.from_standby, view.BoolOr("from_standby", false));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> streams, view.Array("streams", kMaxStreams));
  for (const JsonView& stream : streams) {
    MAINSTAY_ASSIGN_OR_RETURN(BackupStream read, ReadStream(stream));
    out.streams.push_back(std::move(read));
  }
  MAINSTAY_ASSIGN_OR_RETURN(out.left_out, ReadLeftOut(view));
  if (view.Has("file_list")) {
    MAINSTAY_ASSIGN_OR_RETURN(const JsonView list, view.Object("file_list"));
    MAINSTAY_ASSIGN_OR_RETURN(out.file_list, ReadStream(list));
  }
  MAINSTAY_RETURN_IF_ERROR(ReadIncrement(view, &out));
  return out;
}

}  // namespace mainstay::backup
