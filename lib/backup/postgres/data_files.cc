#include "lib/backup/postgres/data_files.h"

#include <algorithm>
#include <cstring>
#include <initializer_list>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/engine/postgres/wal/crc32c.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::backup {
namespace {

// No backup lasts for a petabyte of WAL: a position further ahead is garbage in the page's header.
constexpr uint64_t kFurthestAhead = uint64_t{1} << 50;

bool IsOneOf(absl::string_view name, std::initializer_list<absl::string_view> names) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

bool ConsumeDigits(absl::string_view* text) {
  const size_t digits = std::min(text->find_first_not_of("0123456789"), text->size());
  text->remove_prefix(digits);
  return digits > 0;
}

// Strips "base/OID/", leaving the file name.
bool ConsumeDatabase(absl::string_view* path) {
  return absl::ConsumePrefix(path, "base/") && ConsumeDigits(path) && absl::ConsumePrefix(path, "/");
}

// "16384_fsm.2", the end of `path`.
std::optional<RelationFile> ParseRelationName(absl::string_view path, absl::string_view name) {
  if (absl::StartsWith(name, "0") || !ConsumeDigits(&name)) return std::nullopt;
  RelationFile out{.main_fork = std::string(path.substr(0, path.size() - name.size()))};
  out.init_fork = absl::ConsumePrefix(&name, "_init");
  if (!out.init_fork && !absl::ConsumePrefix(&name, "_fsm")) absl::ConsumePrefix(&name, "_vm");
  if (name.empty()) return out;
  if (!absl::ConsumePrefix(&name, ".") || absl::StartsWith(name, "0") ||
      !absl::SimpleAtoi(name, &out.segment))
    return std::nullopt;
  if (ConsumeDigits(&name) && name.empty()) return out;
  return std::nullopt;
}

// "base/5/t3_16384"
bool IsTemporaryRelation(absl::string_view path) {
  return ConsumeDatabase(&path) && absl::ConsumePrefix(&path, "t") && ConsumeDigits(&path) &&
         absl::ConsumePrefix(&path, "_") && ParseRelationName(path, path).has_value();
}

template <typename Number>
Number NumberAt(const char* bytes, size_t at) {
  Number out = 0;
  std::memcpy(&out, bytes + at, sizeof out);
  return out;
}

}  // namespace

InBackup WhatIsBackedUp(absl::string_view path) {
  const absl::string_view name = path.substr(path.rfind('/') + 1);  // npos + 1 is 0
  if (absl::StartsWith(name, "pgsql_tmp") || absl::StartsWith(name, "pg_internal.init") ||
      IsTemporaryRelation(path) ||
      IsOneOf(path, {"postmaster.pid", "postmaster.opts", "postgresql.auto.conf.tmp", "current_logfiles.tmp",
                     "backup_label", "tablespace_map", "backup_manifest", "lost+found"}))
    return InBackup::kNothing;
  // pg_tblspc: WAL replay recreates a tablespace that is created during the backup.
  if (IsOneOf(path, {"pg_wal", "pg_tblspc", "pg_replslot", "pg_dynshmem", "pg_notify", "pg_serial",
                     "pg_snapshots", "pg_stat_tmp", "pg_subtrans"}))
    return InBackup::kEmptyDirectory;
  return InBackup::kAll;
}

bool HoldsData(absl::string_view path) {
  return IsOneOf(path.substr(0, path.find('/')),
                 {"base", "global", "pg_xact", "pg_multixact", "pg_commit_ts", "pg_twophase", "pg_logical"});
}

std::optional<RelationFile> ParseRelationFile(absl::string_view path) {
  absl::string_view name = path;
  if (!absl::ConsumePrefix(&name, "global/") && !ConsumeDatabase(&name)) return std::nullopt;
  return ParseRelationName(path, name);
}

bool IsPageRestorable(char* page, uint32_t block, uint64_t backup_start) {
  if (NumberAt<uint16_t>(page, 14) == 0) return true;  // pd_upper: a new page has no checksum yet
  const uint64_t lsn = uint64_t{NumberAt<uint32_t>(page, 0)} << 32 | NumberAt<uint32_t>(page, 4);
  if (lsn >= backup_start && lsn - backup_start < kFurthestAhead) return true;
  return MainstayPageChecksum(page, block) == NumberAt<uint16_t>(page, 8);
}

// The CRC follows the fields that it covers. How many there are depends on the version; all fit one sector.
bool IsControlFileWhole(absl::string_view content) {
  for (size_t at = 256; at + 4 <= std::min<size_t>(content.size(), 512); at += 4)
    if (engine::postgres::Crc32c(0, content.substr(0, at)) == NumberAt<uint32_t>(content.data(), at))
      return true;
  return false;
}

BackupLabel ParseBackupLabel(absl::string_view text) {
  BackupLabel label;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (absl::ConsumePrefix(&line, "START WAL LOCATION: ")) {  // 0/4000028 (file ...)
      label.start_lsn = engine::postgres::ParseLsn(line.substr(0, line.find(' '))).value_or(0);
    } else if (absl::ConsumePrefix(&line, "START TIMELINE: ")) {
      if (!absl::SimpleAtoi(line, &label.start_timeline)) label.start_timeline = 0;
    } else if (absl::ConsumePrefix(&line, "LABEL: ")) {
      label.name = std::string(line);
    }
  }
  return label;
}

bool HasMountInside(absl::string_view mountinfo, absl::string_view dir) {
  for (const absl::string_view line : absl::StrSplit(mountinfo, '\n')) {
    const std::vector<absl::string_view> fields = absl::StrSplit(line, ' ');
    std::string point;
    if (fields.size() < 5 || !absl::CUnescape(fields[4], &point)) continue;  // a blank is \040
    absl::string_view path = point;
    if (absl::ConsumePrefix(&path, dir) && absl::ConsumePrefix(&path, "/") &&
        WhatIsBackedUp(path) == InBackup::kAll)
      return true;
  }
  return false;
}

}  // namespace mainstay::backup
