// Makes a base backup: from this member's files (local_backup.h) or the server's streams (base_backup.h) into
// objects, then waits until the WAL that it needs is archived.
//
//   MakeBackup make({.server = login, .cluster = "pg"}, store);
//   MAINSTAY_ASSIGN_OR_RETURN(BackupInfo info, make.Run([](const BackupProgress& p) { ... }));
//
// done.json is written last; a backup that fails earlier does not count and is deleted as far as possible.
// With `full_interval` the backup is incremental if the server supports that, but never across timelines,
// since a standby may have summarized WAL that no server replayed.
// Memory: that of part_writer.h, whatever the size of the data.
// Errors: those of the server and the storage; FailedPrecondition if WAL is not being archived.
// Thread rules: one thread; Cancel from any.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_BACKUP_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_BACKUP_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/server/base_backup.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

class MakeBackup {
 public:
  struct Options {
    ServerLogin server;
    std::string cluster;
    std::string archive;       // "": the one that the server's slots name
    uint64_t max_rate = 0;     // bytes a second; 0: no limit
    Duration full_interval{};  // between full backups; 0: make a full one
    PartWriter::Options parts;
    Duration wal_patience = std::chrono::minutes(10);  // until the WAL is archived
  };
  MakeBackup(Options options, store::ObjectStore* store) : options_(std::move(options)), store_(store) {}

  absl::StatusOr<BackupInfo> Run(const ProgressCallback& tell);
  void Cancel();
  // The size of all databases; 0 if the server does not answer in time.
  uint64_t DataBytes();
  // Why a full backup was made instead of an incremental one; "" if it is incremental or none was expected.
  const std::string& why_full() const { return why_full_; }

 private:
  absl::StatusOr<BackupInfo> Try(const ProgressCallback& tell);
  absl::StatusOr<ArchiveInfo> FindArchive();
  absl::StatusOr<BackupInfo> Begin(const ArchiveInfo& archive);
  // Reads the backup from the server and uploads it. `begun`: some data were received.
  absl::Status Receive(const ArchiveInfo& archive, BackupInfo* info, const ProgressCallback& tell,
                       bool* begun);
  absl::Status Complete(const ArchiveInfo& archive, const BackupInfo& info);
  // Aborted: a new archive has begun, so the awaited WAL will never arrive in this one.
  absl::Status CheckArchive(const ArchiveInfo& archive);
  absl::Status AwaitWal(const ArchiveInfo& archive, const BackupInfo& backup, const ProgressCallback& tell);
  absl::Status Finish(const ArchiveInfo& archive, const BackupInfo& info, const ProgressCallback& tell);

  const Options options_;
  store::ObjectStore* const store_;
  engine::Canceller canceller_;
  std::string why_full_;
  std::optional<uint64_t> data_bytes_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_BACKUP_H_
