// Makes a base backup: from this member's files (local_backup.h) or the server's streams (base_backup.h) into
// objects, then waits until the WAL that it needs is archived.
//
//   MakeBackup make({.server = login, .cluster = "pg"}, store);
//   MAINSTAY_ASSIGN_OR_RETURN(BackupInfo info, make.Run([](const BackupProgress& p) { ... }));
//
// done.json is written last, so whatever ends before that is no backup, and is deleted as far as possible. With `full_interval`, only what changed since
// the last one is read where the server can do that, and else everything: never across timelines, since a standby
// may have summarized WAL that no server replayed. Memory: two parts, whatever the size of the data. Errors: of the server and the storage; FailedPrecondition when nothing archives WAL. Thread
// rules: one thread; Cancel from any.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_MAKE_BACKUP_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_MAKE_BACKUP_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/catalog.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/postgres/base_backup.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

class MakeBackup {
 public:
  struct Options {
    ServerLogin server;
    std::string cluster;
    std::string archive;       // "" : the one that the server's slots name
    uint64_t max_rate = 0;     // bytes a second; 0: no limit
    Duration full_interval{};  // between two full ones; 0: this one is
    PartWriter::Options parts;
    Duration wal_patience = std::chrono::minutes(10);  // until the WAL is archived
  };
  MakeBackup(Options options, store::ObjectStore* store) : options_(std::move(options)), store_(store) {}

  absl::StatusOr<BackupInfo> Run(const ProgressCallback& tell);
  void Cancel();
  // The size of all databases; 0: the server does not tell it in time.
  uint64_t DataBytes();
  // Why it is a full backup although others are possible; "": it is none, or nobody expects anything else.
  const std::string& why_full() const { return why_full_; }

 private:
  absl::StatusOr<BackupInfo> Try(const ProgressCallback& tell);
  absl::StatusOr<ArchiveInfo> FindArchive();
  absl::StatusOr<BackupInfo> Begin(const ArchiveInfo& archive);
  // Reads the server. `begun`: something was received.
  absl::Status Receive(const ArchiveInfo& archive, BackupInfo* info, const ProgressCallback& tell,
                       bool* begun);
  absl::Status Complete(const ArchiveInfo& archive, const BackupInfo& info);
  // Aborted: WAL is archived somewhere else now, so what this waits for never comes.
  absl::Status CheckArchive(const ArchiveInfo& archive);
  absl::Status AwaitWal(const ArchiveInfo& archive, const BackupInfo& backup, const ProgressCallback& tell);
  absl::Status Finish(const ArchiveInfo& archive, const BackupInfo& info, const ProgressCallback& tell);

  const Options options_;
  store::ObjectStore* const store_;
  engine::Canceller canceller_;
  std::string why_full_;
  std::optional<uint64_t> data_bytes_;
  uint32_t end_timeline_ = 0;  // of the backup that was received last
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_MAKE_BACKUP_H_
