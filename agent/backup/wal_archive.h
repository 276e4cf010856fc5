// Runs WAL archiving (lib/backup/postgres/wal_archiver.h) on a PostgreSQL primary when backup.url is set. On a
// standby, it keeps the unarchived WAL that it would need after a failover (lib/backup/postgres/unarchived_wal.h).
//
//   WalArchive archive(config, [api] { return api->Snapshot(); });
//   archive.Start();
//   archive.Stop(seconds(1));
//
// One thread at a lower priority; neither the loop nor the probe ever waits for it.
// Thread rules: the owner's thread; status and CheckSoon from any.
#ifndef MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_
#define MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "agent/config/config.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class WalArchive {
 public:
  // Called from any thread; must not block.
  using StatusSource = std::function<std::shared_ptr<const rpc::StatusView>()>;
  WalArchive(const Config& config, StatusSource look);
  ~WalArchive();
  WalArchive(const WalArchive&) = delete;
  WalArchive& operator=(const WalArchive&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  void Configure(const Config& config);
  // The agent begins to stop: uploads now, beside the handover.
  void Hurry();
  // If this member was the primary last, waits until the rest of its WAL is stored, from the files if the server
  // has stopped. A failure is logged. Nothing may be changing the data directory.
  void StoreRest(Duration timeout);
  void CheckSoon();  // WalArchiver::CheckSoon
  backup::ArchiveStatus status() const;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_
