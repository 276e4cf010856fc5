// Scheduled logical dumps (backup.dumps) and their retention. One standby, or the primary if it is the only
// member, starts a worker, which also deletes the oldest dumps. The primary's agent checks that
// dumps are being made.
//
// A running dump starts over if its storage or keys change.
//
// Thread rules: as ScheduledJob; view from any thread.
#ifndef MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_
#define MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_

#include <memory>
#include <mutex>
#include <string>

#include "agent/backup/scheduled_job.h"

namespace mainstay::agent {

class DumpSchedule : public ScheduledJob {
 public:
  DumpSchedule(const Config& initial, StatusSource status_source);

  // Null: this member is not the primary and makes no dumps.
  std::shared_ptr<const rpc::DumpView> view() const;

 private:
  void RunOnce() override;
  void Reconfigured(const Config& before, bool other_storage) override;
  void End(const WorkerResult& end);
  absl::Status PollStorage();
  void PublishStatus(std::shared_ptr<const rpc::DumpView> next);

  rpc::DumpView known_;
  MonoTime next_check_;
  bool listed_ = false;  // the dumps in the storage
  std::string newest_;   // the id of the newest dump that was seen
  std::string lost_;     // what that dump or a later one lacks; "": nothing
  std::string look_problem_;
  std::string system_id_;  // of the data at the last look

  mutable std::mutex mutex_;  // guards `view_`
  std::shared_ptr<const rpc::DumpView> view_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_
