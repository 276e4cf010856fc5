// Unpacks a tar stream of a base backup into a directory: plain files, directories and symbolic links, as
// PostgreSQL writes them.
//
//   TarReader tar("/data/new");
//   ... MAINSTAY_RETURN_IF_ERROR(tar.Write(piece));
//   MAINSTAY_RETURN_IF_ERROR(tar.Finish());
//
// For an incremental backup (increment.h), partly changed files are moved, not copied, from the previous
// backup, which was unpacked on the same file system. Files that remain there are not part of the increment.
//
//   TarReader tar("/data/new", {.dir = "/data/former", .block_bytes = 8192});
//
// Paths that leave the directory are refused, and nothing is written through a symbolic link. Files belong to
// the current user, with mode 0600; directories have 0700.
// Errors: DataLoss (not a tar, or truncated); those of files.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_TAR_READER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_TAR_READER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/backup/postgres/increment.h"
#include "lib/base/file.h"

namespace mainstay::backup {

struct TarEntry {
  enum class Kind : uint8_t { kFile, kDirectory, kLink, kEnd };
  Kind kind = Kind::kEnd;
  std::string name;  // relative, without "." and ".."
  std::string target;
  uint64_t size = 0;
};
inline constexpr size_t kTarBlock = 512;
// DataLoss: a damaged or unsupported header.
absl::StatusOr<TarEntry> ParseTarHeader(absl::string_view block);

struct FormerBackup {
  std::string dir;  // "": a full backup is unpacked
  uint32_t block_bytes = 0;
  bool tablespace = false;  // the tar holds a tablespace, not the data directory
  uint32_t file_blocks = kMaxFileBlocks;
};

class TarReader {
 public:
  explicit TarReader(std::string dir, FormerBackup former = {})
      : dir_(std::move(dir)), former_(std::move(former)) {}
  // `on_entry` is called when an entry is complete, with its path and the position of the next one in the tar.
  using OnEntry = std::function<absl::Status(const std::string& path, uint64_t next)>;
  void Watch(OnEntry on_entry) { on_entry_ = std::move(on_entry); }
  // Goes on after an interruption: Write gets the tar from `from` on, and the first entry to unpack begins at
  // `entry`. What exists of that and later entries is replaced.
  void Resume(uint64_t from, uint64_t entry) {
    next_ = entry;
    padding_ = entry - from;
    replace_ = true;
  }
  absl::Status Write(absl::string_view piece);
  // The last entry must have ended.
  absl::Status Finish();

 private:
  absl::Status Open(const TarEntry& entry);
  absl::Status OpenFile(const TarEntry& entry);
  absl::Status OpenIncrement(const std::string& name, uint64_t size);
  absl::Status CloseEntry();

  const std::string dir_;
  const FormerBackup former_;
  std::string block_;  // the header bytes received so far
  UniqueFd file_;
  std::optional<IncrementWriter> changes_;  // set if file_ is an incremental file
  std::string path_;                        // of file_
  uint64_t left_ = 0;                       // of its content
  uint64_t padding_ = 0;                    // after it
  uint64_t dirty_ = 0;                      // written since its last writeback began
  uint64_t next_ = 0;                       // where the next header begins
  bool ended_ = false, replace_ = false;
  OnEntry on_entry_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_TAR_READER_H_
