// Writes a backup_manifest line for line as PostgreSQL does, for pg_verifybackup and for incremental backups.
// Begin, Add for each file, Finish. Memory: a line. Errors: those of the sink.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_MANIFEST_WRITER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_MANIFEST_WRITER_H_

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "lib/age/age.h"
#include "lib/backup/zstd.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::backup {

struct WalRange {
  uint32_t timeline = 0;
  uint64_t start = 0, end = 0;
  friend bool operator==(const WalRange&, const WalRange&) = default;
};
// Splits `whole` at each timeline switch, oldest first. whole.timeline is the timeline at its start.
std::vector<WalRange> WalRanges(const engine::postgres::Lineage& lineage, WalRange whole);

class ManifestWriter {
 public:
  explicit ManifestWriter(Sink sink) : sink_(std::move(sink)) {}
  absl::Status Begin(int major, uint64_t system_id);
  absl::Status Add(const std::string& name, const struct stat& file, uint32_t crc32c);
  absl::Status Finish(const std::vector<WalRange>& wal);

 private:
  absl::Status Put(absl::string_view text);

  const Sink sink_;
  Sha256Stream digest_;
  bool any_ = false;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_MANIFEST_WRITER_H_
