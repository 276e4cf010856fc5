// What people ask of this member's backups, by a coordinator: a base backup now (BackupSchedule makes it), the data
// of an earlier time beside the present ones, and what the storage has. Each is done by a process of its own, whose
// memory goes with it, and which ends with the agent. On a standby: the base backup that the primary orders.
//
//   BackupJobs jobs(config, {.look = ..., .archive = ..., .schedule = &schedule});
//   jobs.Start();
//   jobs.Ask(command)      // begins; Jobs() tells how far it is
//   jobs.Stop(seconds(1));
//
// Bounds: one backup and one restore at a time, kMaxReads questions. Thread rules: Start and Stop the owner's
// thread, everything else any.
#ifndef MAINSTAY_AGENT_SIDECAR_BACKUP_JOBS_H_
#define MAINSTAY_AGENT_SIDECAR_BACKUP_JOBS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/config/config.h"
#include "agent/driver/interfaces.h"
#include "agent/sidecar/backup_schedule.h"
#include "lib/backup/wal_archiver.h"

namespace mainstay::agent {

class BackupJobs : public BackupPort {
 public:
  static constexpr size_t kMaxReads = 8;
  static constexpr size_t kMaxListedJobs = 5;  // jobs that are told of
  struct Parts {
    std::function<std::shared_ptr<const rpc::StatusView>()> look;  // any thread, answers at once
    std::function<backup::ArchiveStatus()> archive;                // the same
    BackupSchedule* schedule = nullptr;
  };
  BackupJobs(const Config& config, Parts parts);
  ~BackupJobs() override;
  BackupJobs(const BackupJobs&) = delete;
  BackupJobs& operator=(const BackupJobs&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);

  rpc::AdminAnswer Ask(const rpc::AdminCommand& command) override;
  std::vector<rpc::BackupJobView> Jobs() const override;
  void Read(rpc::BackupQuestion question, MonoTime deadline,
            std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done) override;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_BACKUP_JOBS_H_
