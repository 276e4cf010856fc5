// Scheduled base backups, the first backup of each archive, and one after each loss. The primary's agent has
// a standby make each backup (standby_backup.h), or else starts a worker itself. It also deletes what
// backup.keep no longer needs (backup_expiry.h), and looks at the storage every few minutes
// (lib/backup/postgres/summary.h). All this stops when the agent exits or the member is no longer primary.
//
//   BackupSchedule schedule(config, tls, [api] { return api->Snapshot(); }, archiver);
//   schedule.Start();
//   schedule.Stop(seconds(1));
//
// Thread rules: Start and Stop on the owner's thread, everything else from any thread.
#ifndef MAINSTAY_AGENT_BACKUP_BACKUP_SCHEDULE_H_
#define MAINSTAY_AGENT_BACKUP_BACKUP_SCHEDULE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "lib/backup/postgres/drill_log.h"
#include "lib/backup/postgres/summary.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

struct BackupStatus {
  bool running = false;
  std::string problem;             // error of the last backup; "": it succeeded
  std::string not_expired;         // why old ones could not be deleted
  std::string bad_source;          // a member that could not be read, and why; another one was
  std::string other_cluster;       // another cluster that writes to the same place
  backup::ArchiveSummary archive;  // without an id: not read yet
  backup::DrillLog drills;
  int64_t looked_ms = 0;     // when a look at the storage last succeeded
  std::string look_problem;  // of the last one; "": it succeeded
  MonoTime look_overdue_at = MonoTime::Never();
};

// The running or last base backup, scheduled or requested.
struct BackupRun {
  uint64_t ended = 0;  // number of finished backups
  bool running = false;
  std::string doing;  // progress text
  bool ok = false;    // of the last one that ended
  std::string said;   // its result, or why it failed
};

class BackupSchedule {
 public:
  // All are called on the schedule's thread and must not block.
  using StatusSource = std::function<std::shared_ptr<const rpc::StatusView>()>;
  struct Archive {
    std::function<backup::ArchiveStatus()> status;
    std::function<void()> check_soon;  // WalArchiver::CheckSoon
  };
  BackupSchedule(const Config& config, std::shared_ptr<rpc::TlsFiles> tls, StatusSource look,
                 Archive archive);
  ~BackupSchedule();
  BackupSchedule(const BackupSchedule&) = delete;
  BackupSchedule& operator=(const BackupSchedule&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  BackupStatus status() const;

  // Also looks at the storage at once. A running backup ends if its storage or keys change, and starts over if
  // its rate does.
  void Configure(const Config& config);
  // Starts a backup now, unless one is running. run() shows its progress.
  void Request();
  // Drops a pending request and kills a running backup.
  void Cancel();
  BackupRun run() const;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_BACKUP_SCHEDULE_H_
