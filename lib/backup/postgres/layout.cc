#include "lib/backup/postgres/layout.h"

#include <unistd.h>

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/age/age.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

using engine::postgres::FormatLsn;
using engine::postgres::ParseLsn;

constexpr size_t kFileLength = 24;

bool IsUpperHex(absl::string_view text, size_t length) {
  return text.size() == length && std::all_of(text.begin(), text.end(), [](char c) {
           return absl::ascii_isdigit(static_cast<unsigned char>(c)) || (c >= 'A' && c <= 'F');
         });
}

uint64_t HexNumber(absl::string_view text) {
  uint64_t out = 0;
  return absl::SimpleHexAtoi(text, &out) ? out : 0;
}

// The server's name of a segment: timeline, log file of 4 GB, number in it.
bool ReadFileName(absl::string_view file, uint64_t segment, WalObject* out) {
  if (!IsUpperHex(file, kFileLength)) return false;
  const uint64_t in_log = HexNumber(file.substr(16));
  if (in_log >= (uint64_t{1} << 32) / segment) return false;
  out->timeline = static_cast<uint32_t>(HexNumber(file.substr(0, 8)));
  out->start = (HexNumber(file.substr(8, 8)) << 32) + in_log * segment;
  return out->timeline != 0;
}

// "00000000-0001c2f0-1766535300123"
bool ReadTail(absl::string_view text, uint64_t segment, WalObject* out) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '-');
  if (parts.size() != 3 || parts[0].size() != 8 || parts[1].size() != 8) return false;
  uint32_t from = 0, to = 0;
  if (!absl::SimpleHexAtoi(parts[0], &from) || !absl::SimpleHexAtoi(parts[1], &to)) return false;
  out->from = from;
  out->to = to;
  return absl::SimpleAtoi(parts[2], &out->unix_ms) && from < to && to <= segment;
}

}  // namespace

bool HasPage(int fd, uint64_t offset, uint64_t position) {
  uint64_t address = 0;
  return pread(fd, &address, sizeof address, static_cast<off_t>(offset + kAddressAt)) == sizeof address &&
         address == position;
}

std::string ToJson(const ArchiveInfo& info) {
  OrderedJson json = {{"cluster", info.cluster},
                      {"archive", info.id},
                      {"engine", "postgresql"},
                      {"system_id", info.system_id},
                      {"server_version", info.server_version},
                      {"segment_bytes", info.segment},
                      {"begin", FormatLsn(info.begin)},
                      {"created", FormatUtcMillis(info.created_ms)},
                      {"former", info.former},
                      {"reason", info.reason}};
  if (!info.former_system_id.empty()) json["former_system_id"] = info.former_system_id;
  if (info.from_fork) json["from_fork"] = true;
  return DumpJson(json) + "\n";
}

absl::StatusOr<ArchiveInfo> ParseArchiveInfo(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxInfo));
  const JsonView view(&json, "archive.json");
  ArchiveInfo out;
  MAINSTAY_ASSIGN_OR_RETURN(out.cluster, view.String("cluster", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.id, view.String("archive", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.system_id, view.String("system_id", 64));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t version, view.Int("server_version", 130000, 999999));
  out.server_version = static_cast<int>(version);
  MAINSTAY_ASSIGN_OR_RETURN(out.segment, view.Uint("segment_bytes", uint64_t{1} << 30));
  if (out.segment < (1 << 20) || (out.segment & (out.segment - 1)) != 0)
    return view.Wrong("segment_bytes", "a power of two from 1 MB to 1 GB");
  MAINSTAY_ASSIGN_OR_RETURN(const std::string begin, view.String("begin", 32));
  const auto lsn = ParseLsn(begin);
  if (!lsn || *lsn % out.segment != 0) return view.Wrong("begin", "the position where a segment begins");
  out.begin = *lsn;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string created, view.String("created", 64));
  out.created_ms = ParseUtc(created).value_or(0);
  MAINSTAY_ASSIGN_OR_RETURN(out.former, view.StringOr("former", 64, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.reason, view.StringOr("reason", 1024, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.former_system_id, view.StringOr("former_system_id", 64, ""));
  MAINSTAY_ASSIGN_OR_RETURN(out.from_fork, view.BoolOr("from_fork", false));
  if (!IsId(out.id)) return view.Wrong("archive", "a name such as 20261224t001500z_7f3a");
  return out;
}

std::string SegmentObject(const std::string& file) { return absl::StrCat("wal/", file, ".zst"); }
std::string TailFolder(const std::string& file) { return absl::StrCat("wal/", file, ".tail/"); }
std::string TailObject(const std::string& file, uint64_t from, uint64_t to, int64_t unix_ms) {
  return absl::StrCat(TailFolder(file), absl::StrFormat("%08x-%08x-%d.zst", from, to, unix_ms));
}
std::string HistoryObject(uint32_t timeline) { return absl::StrFormat("wal/%08X.history", timeline); }
std::string FileOf(const WalObject& piece, uint64_t segment) {
  return engine::postgres::WalFileName(piece.timeline, piece.start, segment);
}
std::string ObjectOf(const WalObject& piece, uint64_t segment) {
  const std::string file = FileOf(piece, segment);
  const std::string name = piece.kind == WalObject::Kind::kTail
                               ? TailObject(file, piece.from, piece.to, piece.unix_ms)
                               : SegmentObject(file);
  return piece.encrypted ? name + kAgeSuffix : name;
}

std::optional<WalObject> ParseWalObject(absl::string_view name, uint64_t segment) {
  WalObject out;
  if (!absl::ConsumePrefix(&name, "wal/")) return std::nullopt;
  if (absl::ConsumeSuffix(&name, ".history")) {
    if (!IsUpperHex(name, 8)) return std::nullopt;
    out.kind = WalObject::Kind::kHistory;
    out.timeline = static_cast<uint32_t>(HexNumber(name));
    return out;
  }
  out.encrypted = absl::ConsumeSuffix(&name, kAgeSuffix);
  if (!absl::ConsumeSuffix(&name, ".zst")) return std::nullopt;
  const size_t slash = name.find('/');
  absl::string_view file = name.substr(0, slash);
  if (slash != absl::string_view::npos) {
    out.kind = WalObject::Kind::kTail;
    if (!absl::ConsumeSuffix(&file, ".tail") || !ReadTail(name.substr(slash + 1), segment, &out))
      return std::nullopt;
  }
  if (!ReadFileName(file, segment, &out)) return std::nullopt;
  return out;
}

std::optional<WalObject> ParseTailFolder(absl::string_view folder, uint64_t segment) {
  if (!absl::ConsumeSuffix(&folder, ".tail/")) return std::nullopt;
  return ParseWalObject(absl::StrCat(folder, ".zst"), segment);
}

uint32_t TimelineOfSegment(const engine::postgres::Lineage& lineage, uint64_t start, uint64_t segment) {
  return engine::postgres::TimelineOfPosition(lineage, start + segment - 1);
}

}  // namespace mainstay::backup
