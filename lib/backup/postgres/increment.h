// Restores one file of an incremental base backup, in the format of PostgreSQL 17 and later
// (basebackup_incremental.c): writes the changed blocks over the same file of the previous backup.
//
//   header    4-byte numbers: 0xd3ae1f0d, the count of changed blocks, how many leading blocks of the
//             previous file stay, then the number of each changed block
//   padding   zeros up to a block boundary, if any blocks follow
//   blocks
//
//   IncrementWriter changes(fd, path, 8192, size);
//   ... MAINSTAY_RETURN_IF_ERROR(changes.Write(piece));
//   MAINSTAY_RETURN_IF_ERROR(changes.Finish());
//
// Memory: 4 bytes a block, half a megabyte for a file of 1 GB. Errors: DataLoss (not such a file); of files.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_INCREMENT_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_INCREMENT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::backup {

// The most blocks in a relation file: 32 GB with blocks of 8 KB (--with-segsize; 1 GB is usual).
inline constexpr uint32_t kMaxFileBlocks = 1 << 22;

struct IncrementHeader {
  uint32_t kept = 0;             // blocks of the former file
  std::vector<uint32_t> blocks;  // numbers of those that follow
  uint64_t size = 0;             // of this header
  uint64_t Length() const;       // of the result, in blocks
};
// `file_bytes`: the size of the whole incremental file. `file_blocks`: the most blocks that the server puts
// into one file. nullopt: `text` is too short.
absl::StatusOr<std::optional<IncrementHeader>> ParseIncrementHeader(absl::string_view text,
                                                                    uint32_t block_bytes, uint64_t file_bytes,
                                                                    uint32_t file_blocks = kMaxFileBlocks);

// `file_blocks` of the server that wrote this global/pg_control; nullopt if it is no such file.
std::optional<uint32_t> FileBlocksOf(absl::string_view pg_control);

// "base/5/INCREMENTAL.16384" -> "base/5/16384"; nullopt for an ordinary file.
// `tablespace`: `name` is relative to a tablespace.
std::optional<std::string> NameOfIncrement(absl::string_view name, bool tablespace);

class IncrementWriter {
 public:
  // `fd`: the previous backup's file; the caller keeps ownership.
  IncrementWriter(int fd, std::string path, uint32_t block_bytes, uint64_t file_bytes,
                  uint32_t file_blocks = kMaxFileBlocks)
      : fd_(fd),
        path_(std::move(path)),
        block_bytes_(block_bytes),
        file_bytes_(file_bytes),
        file_blocks_(file_blocks) {}
  absl::Status Write(absl::string_view piece);
  absl::Status Finish() const;

 private:
  absl::Status SetLength() const;
  absl::Status WriteAt(uint64_t at, absl::string_view bytes) const;

  const int fd_;
  const std::string path_;
  const uint32_t block_bytes_;
  const uint64_t file_bytes_;
  const uint32_t file_blocks_;
  std::string begun_;  // the header bytes received so far
  std::optional<IncrementHeader> header_;
  uint64_t padding_ = 0;  // zeros between header and blocks that are still to come
  uint64_t done_ = 0;     // block bytes written so far
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_INCREMENT_H_
