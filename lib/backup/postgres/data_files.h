// Which files of a data directory belong in a backup, and whether what was read of them is intact. The rules
// are those of PostgreSQL's manual ("Backing Up the Data Directory"). Paths are relative: "base/5/16384".
// No I/O.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_DATA_FILES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_DATA_FILES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// cmake/deps/page_checksum.c. `page` is aligned to 4 bytes, and changed for a moment.
extern "C" uint16_t MainstayPageChecksum(char* page, uint32_t block);

namespace mainstay::backup {

inline constexpr size_t kPageBytes = 8192;

enum class InBackup : uint8_t { kAll, kEmptyDirectory, kNothing };
InBackup WhatIsBackedUp(absl::string_view path);
// Whether the databases would be incomplete without `path`.
bool HoldsData(absl::string_view path);

struct RelationFile {
  std::string main_fork;  // path of the table's or index's first file
  bool init_fork = false;
  uint32_t segment = 0;
};
// nullopt: not a relation file.
std::optional<RelationFile> ParseRelationFile(absl::string_view path);

// True if the page's checksum is right, or the page changed after the backup began, so that the WAL has a
// full image of it.
bool IsPageRestorable(char* page, uint32_t block, uint64_t backup_start);
bool IsControlFileWhole(absl::string_view content);

inline constexpr size_t kMaxBackupLabelBytes = 64 << 10;
// The fields of a backup_label; 0 or "" for one that is missing or malformed.
struct BackupLabel {
  uint64_t start_lsn = 0;
  uint32_t start_timeline = 0;
  std::string name;
};
BackupLabel ParseBackupLabel(absl::string_view text);
inline uint32_t StartTimeline(absl::string_view label) { return ParseBackupLabel(label).start_timeline; }

// Whether, by /proc/PID/mountinfo, something that belongs in a backup is mounted inside the data directory.
bool HasMountInside(absl::string_view mountinfo, absl::string_view dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_DATA_FILES_H_
