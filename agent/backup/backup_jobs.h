// Backup jobs requested through a coordinator: an immediate base backup (made by BackupSchedule), a
// point-in-time restore into a separate directory, and listing the backups. On a standby: the base backup
// that the primary requests. Each runs in a worker process,
// which frees its memory on exit and dies with the agent.
//
//   BackupJobs jobs(config, {.look = ..., .archive = ..., .schedule = &schedule});
//   jobs.Start();
//   jobs.Ask(command);  // starts a job; Jobs() shows its progress
//   jobs.Stop(seconds(1));
//
// Bounds: one backup and one restore at a time, kMaxReads queued queries.
//
// Thread rules: Start and Stop on the owner's thread, everything else from any thread.
#ifndef MAINSTAY_AGENT_BACKUP_BACKUP_JOBS_H_
#define MAINSTAY_AGENT_BACKUP_BACKUP_JOBS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/backup/backup_schedule.h"
#include "agent/config/config.h"
#include "agent/driver/interfaces.h"
#include "lib/backup/postgres/wal_archiver.h"

namespace mainstay::agent {

class BackupJobs {
 public:
  static constexpr size_t kMaxReads = 8;
  static constexpr size_t kMaxListedJobs = 5;  // jobs listed in the status
  struct Parts {
    std::function<std::shared_ptr<const rpc::StatusView>()> look;  // any thread, answers at once
    std::function<backup::ArchiveStatus()> archive;                // any thread, answers at once
    BackupSchedule* schedule = nullptr;
  };
  BackupJobs(const Config& config, Parts parts);
  ~BackupJobs();
  BackupJobs(const BackupJobs&) = delete;
  BackupJobs& operator=(const BackupJobs&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  // A backup that runs for the primary starts over if its rate changes.
  void Configure(const Config& config);

  // As in BackupControl.
  rpc::AdminAnswer Ask(const rpc::AdminCommand& command);
  std::vector<rpc::BackupJobView> Jobs() const;  // oldest first
  void Read(rpc::BackupQuery question, MonoTime deadline,
            std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done);

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_BACKUP_JOBS_H_
