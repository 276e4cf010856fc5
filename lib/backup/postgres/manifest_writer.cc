#include "lib/backup/postgres/manifest_writer.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::backup {

std::vector<WalRange> WalRanges(const engine::postgres::Lineage& lineage, WalRange whole) {
  std::vector<WalRange> out = {whole};
  for (;;) {
    const uint64_t left = engine::postgres::SharedUntil(lineage, UINT64_MAX, out.back().timeline);
    if (left == 0 || left >= whole.end) break;
    out.back().end = left;
    out.push_back({engine::postgres::TimelineOfPosition(lineage, left), left, whole.end});
  }
  return out;
}

absl::Status ManifestWriter::Put(absl::string_view text) {
  digest_.Add(text);
  return sink_(text);
}

absl::Status ManifestWriter::Begin(int major, uint64_t system_id) {
  const std::string version = engine::postgres::HasSystemIdInManifest(major)
                                  ? absl::StrCat("2,\n\"System-Identifier\": ", system_id)
                                  : "1";
  return Put(absl::StrCat("{ \"PostgreSQL-Backup-Manifest-Version\": ", version, ",\n\"Files\": ["));
}

absl::Status ManifestWriter::Add(const std::string& name, const struct stat& file, uint32_t crc32c) {
  const bool plain = std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isprint(static_cast<unsigned char>(c)) && c != '"' && c != '\\';
  });
  return Put(absl::StrCat(
      std::exchange(any_, true) ? ",\n" : "\n", plain ? "{ \"Path\": \"" : "{ \"Encoded-Path\": \"",
      plain ? name : absl::BytesToHexString(name), "\", \"Size\": ", file.st_size, ", \"Last-Modified\": \"",
      absl::StrReplaceAll(FormatUtcSeconds(int64_t{file.st_mtime} * 1000), {{"T", " "}, {"Z", " GMT"}}),
      "\", \"Checksum-Algorithm\": \"CRC32C\", \"Checksum\": \"",
      absl::BytesToHexString({reinterpret_cast<const char*>(&crc32c), sizeof crc32c}), "\" }"));
}

absl::Status ManifestWriter::Finish(const std::vector<WalRange>& wal) {
  using engine::postgres::FormatLsn;
  std::string text = "\n],\n\"WAL-Ranges\": [";
  for (auto range = wal.rbegin(); range != wal.rend(); ++range) {
    absl::StrAppend(&text, range == wal.rbegin() ? "\n" : ",\n", "{ \"Timeline\": ", range->timeline,
                    ", \"Start-LSN\": \"", FormatLsn(range->start), "\", \"End-LSN\": \"",
                    FormatLsn(range->end), "\" }");
  }
  MAINSTAY_RETURN_IF_ERROR(Put(text + "\n],\n"));
  return sink_(absl::StrCat("\"Manifest-Checksum\": \"", absl::BytesToHexString(digest_.Finish()), "\"}\n"));
}

}  // namespace mainstay::backup
