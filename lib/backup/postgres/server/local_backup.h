// A full base backup read from this member's own files, between pg_backup_start and pg_backup_stop. It yields
// the same streams as BASE_BACKUP (base_backup.h), but costs the server no CPU and passes no byte through a
// socket.
//
//   LocalBackup local(&canceller);
//   if (local.Open(login, major)) return local.Run(max_rate, &data, &manifest);
//
// Errors: those of the server, files and receivers; Cancelled; Aborted (retry). Blocks the calling thread.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LOCAL_BACKUP_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LOCAL_BACKUP_H_

#include <cstdint>
#include <vector>

#include "lib/backup/postgres/data_copier.h"
#include "lib/backup/postgres/server/base_backup.h"

namespace mainstay::backup {

class LocalBackup {
 public:
  explicit LocalBackup(const engine::Canceller* canceller) : session_(canceller), canceller_(canceller) {}

  // Returns false unless this process certainly sees and understands all the server's files. Reasons: another
  // machine or volume, tablespaces, an unknown version or page size. Use BASE_BACKUP then.
  bool Open(const ServerLogin& login, int major);
  // Both streams are written at the same time. `max_rate`: bytes a second; 0: no limit.
  absl::StatusOr<BaseBackupEnds> Run(uint64_t max_rate, BaseBackupReceiver* data,
                                     BaseBackupReceiver* manifest);

 private:
  absl::StatusOr<engine::postgres::Rows> Ask(const char* sql, Duration patience);
  bool SeesAllFiles();
  // Call before each piece: enforces the rate limit, and aborts a backup that can no longer succeed.
  absl::Status Pace(size_t bytes, uint64_t max_rate);
  absl::StatusOr<std::vector<WalRange>> NeededWal(const WalRange& whole);

  engine::postgres::Connection session_;
  const engine::Canceller* const canceller_;
  DataCopier::Options files_;
  uint64_t system_id_ = 0;
  bool standby_ = false;
  MonoTime paced_at_, ask_again_;
  Duration ahead_{};  // of the rate, at paced_at_
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LOCAL_BACKUP_H_
