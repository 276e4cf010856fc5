// Decides whether the next base backup is full or incremental (backup.full_interval), and which backup an
// increment builds on.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_NEXT_BACKUP_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_NEXT_BACKUP_H_

#include <cstdint>
#include <string>
#include <vector>

#include "lib/backup/postgres/catalog.h"
#include "lib/base/time.h"

namespace mainstay::backup {

struct ServerBuild {
  int version = 0;           // 170004
  uint64_t block_bytes = 0;  // of its files
  uint64_t file_blocks = 0;  // the most blocks in one file
};

struct NextBackup {
  const BackupInfo* builds_on = nullptr;  // null: a full one
  std::string why_full;                   // "": it is incremental, or increments are off or unsupported
};
// `complete`: the backups of the current archive, oldest first.
// `full_interval`: the time between full backups; 0: every backup is full.
// `keys`: the KeyFingerprints of its recipients.
NextBackup PlanNextBackup(const std::vector<BackupInfo>& complete, const ServerBuild& server, int64_t now_ms,
                          Duration full_interval, const std::vector<std::string>& keys);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_NEXT_BACKUP_H_
