#include "lib/backup/redis/layout.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "lib/age/age.h"
#include "lib/backup/json_time.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup::redis {
namespace {

constexpr int kFormat = 1;
constexpr uint64_t kMaxOffset = uint64_t{1} << 62;

// The beginnings of their names. Modules replicate commands without the defaults that these settings add.
constexpr const char* kDataSettings[] = {"databases",
                                         "proto-max-bulk-len",
                                         "hash-max-",
                                         "list-max-",
                                         "list-compress-",
                                         "set-max-",
                                         "zset-max-",
                                         "stream-",
                                         "hll-",
                                         "array-",
                                         "bf-",
                                         "cf-",
                                         "ts-chunk-",
                                         "ts-compaction-",
                                         "ts-duplicate-",
                                         "ts-encoding",
                                         "ts-ignore-",
                                         "ts-retention-",
                                         "bf.",
                                         "json."};

bool IsPlain(absl::string_view text) {
  return !text.empty() && text.size() <= 1024 && std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("-_.:;+", c);
  });
}

// They go into a redis.conf, so what the storage holds is filtered again.
absl::Status ReadSettings(const JsonView& view, Snapshot* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->described, view.BoolOr("described", false));
  if (!view.Has("settings")) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView settings, view.Object("settings"));
  for (const auto& item : settings.json().items()) {
    MAINSTAY_ASSIGN_OR_RETURN(out->settings[item.key()], settings.String(item.key(), 1024));
  }
  out->settings = DataSettings(std::move(out->settings));
  return absl::OkStatus();
}

absl::Status ReadContents(const JsonView& view, Snapshot* out) {
  MAINSTAY_ASSIGN_OR_RETURN(out->selected, view.Int("selected", 0, INT32_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(out->databases, view.Int("databases", 1, INT32_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(out->counts.keys, view.Int("key_count", 0, INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(out->counts.expiring, view.Int("expiring", 0, INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t parts, view.Int("parts", 1, kMaxParts));
  out->stream = {.name = "dump", .parts = static_cast<uint32_t>(parts)};
  MAINSTAY_ASSIGN_OR_RETURN(out->stream.bytes, view.Uint("bytes", kMaxOffset));
  MAINSTAY_ASSIGN_OR_RETURN(out->stream.stored_bytes, view.Uint("stored_bytes", kMaxOffset));
  MAINSTAY_ASSIGN_OR_RETURN(out->keys, view.Strings("keys", 1024, 64));
  out->stream.encrypted = !out->keys.empty();
  return absl::OkStatus();
}

absl::StatusOr<ServerKind> ReadServer(const JsonView& view) {
  MAINSTAY_RETURN_IF_ERROR(view.Int("format", kFormat, kFormat).status());
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView server, view.Object("server"));
  return engine::redis::ReadServerKind(server);
}

absl::StatusOr<Json> ParseChecked(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(Json json, ParseJson(text, kMaxInfo));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string checksum, JsonView(&json, "object").String("checksum", 16));
  json.erase("checksum");
  if (checksum != absl::StrCat(absl::Hex(Fnv1a64(DumpJson(json)))))
    return absl::DataLossError("its checksum is wrong");
  return json;
}

}  // namespace

std::string WithChecksum(OrderedJson json) {
  json["checksum"] = absl::StrCat(absl::Hex(Fnv1a64(DumpJson(Json(json)))));
  return DumpJson(json) + "\n";
}

std::string ToJson(const Origin& origin) {
  OrderedJson json = {{"format", kFormat},
                      {"archive", origin.id},
                      {"system_id", origin.system_id},
                      {"created", FormatUtcMillis(origin.created_ms)},
                      {"parent", origin.parent},
                      {"fork", origin.fork},
                      {"restored_from", origin.restored_from},
                      {"server", ToJson(origin.server)}};
  if (origin.promoted) json["promoted"] = true;
  return WithChecksum(std::move(json));
}

absl::StatusOr<Origin> ParseOrigin(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseChecked(text));
  const JsonView view(&json, kArchiveJson);
  Origin out;
  MAINSTAY_ASSIGN_OR_RETURN(out.server, ReadServer(view));
  MAINSTAY_ASSIGN_OR_RETURN(out.id, view.String("archive", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.system_id, view.String("system_id", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.created_ms, ReadTime(view, "created"));
  MAINSTAY_ASSIGN_OR_RETURN(out.parent, view.String("parent", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.fork, view.Uint("fork", kMaxOffset));
  MAINSTAY_ASSIGN_OR_RETURN(out.restored_from, view.String("restored_from", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.promoted, view.BoolOr("promoted", false));
  return out;
}

std::string PieceName(const Piece& piece) {
  return absl::StrFormat("%016x-%016x-%013d.zst%s", piece.from, piece.to, piece.complete_ms,
                         piece.encrypted ? kAgeSuffix : "");
}

std::optional<Piece> ParsePieceName(absl::string_view name) {
  const std::vector<absl::string_view> words = absl::StrSplit(name.substr(0, name.find('.')), '-');
  Piece out{.encrypted = absl::EndsWith(name, kAgeSuffix)};
  const bool good = words.size() == 3 && absl::SimpleHexAtoi(words[0], &out.from) &&
                    absl::SimpleHexAtoi(words[1], &out.to) && words[2].size() == 13 &&
                    absl::SimpleAtoi(words[2], &out.complete_ms);
  if (!good || out.from > out.to || out.to > kMaxOffset || out.to - out.from > kMaxPieceBytes ||
      PieceName(out) != name)
    return std::nullopt;
  return out;
}

Settings DataSettings(Settings all) {
  std::erase_if(all, [](const auto& one) {
    return !IsPlain(one.first) || !IsPlain(one.second) ||
           std::none_of(std::begin(kDataSettings), std::end(kDataSettings),
                        [&](const char* name) { return absl::StartsWith(one.first, name); });
  });
  return all;
}

std::string ToJson(const Snapshot& snapshot) {
  const Snapshot& s = snapshot;
  return WithChecksum({{"format", kFormat},
                       {"backup", s.id},
                       {"archive", s.archive},
                       {"system_id", s.system_id},
                       {"offset", s.offset},
                       {"started", FormatUtcMillis(s.started_ms)},
                       {"time", FormatUtcMillis(s.time_ms)},
                       {"ended", FormatUtcMillis(s.ended_ms)},
                       {"selected", s.selected},
                       {"databases", s.databases},
                       {"key_count", s.counts.keys},
                       {"expiring", s.counts.expiring},
                       {"from_replica", s.from_replica},
                       {"server", ToJson(s.server)},
                       {"settings", s.settings},
                       {"described", s.described},
                       {"keys", s.keys},
                       {"parts", s.stream.parts},
                       {"bytes", s.stream.bytes},
                       {"stored_bytes", s.stream.stored_bytes}});
}

absl::StatusOr<Snapshot> ParseSnapshot(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseChecked(text));
  const JsonView view(&json, "done.json");
  Snapshot out;
  MAINSTAY_ASSIGN_OR_RETURN(out.server, ReadServer(view));
  MAINSTAY_ASSIGN_OR_RETURN(out.id, view.String("backup", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.archive, view.String("archive", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.system_id, view.String("system_id", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.offset, view.Uint("offset", kMaxOffset));
  MAINSTAY_ASSIGN_OR_RETURN(out.started_ms, ReadTime(view, "started"));
  MAINSTAY_ASSIGN_OR_RETURN(out.time_ms, ReadTime(view, "time"));
  MAINSTAY_ASSIGN_OR_RETURN(out.ended_ms, ReadTime(view, "ended"));
  MAINSTAY_ASSIGN_OR_RETURN(out.from_replica, view.Bool("from_replica"));
  MAINSTAY_RETURN_IF_ERROR(ReadContents(view, &out));
  MAINSTAY_RETURN_IF_ERROR(ReadSettings(view, &out));
  return out;
}

std::string SnapshotPartName(const BackupStream& stream, uint32_t part) {
  return absl::StrFormat("%s-%06d.rdb.zst%s", stream.name, part, stream.encrypted ? kAgeSuffix : "");
}

}  // namespace mainstay::backup::redis
