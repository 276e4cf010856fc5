// Answers one question about the storage at a time, by a worker process. A call may last ten minutes at most,
// and a large archive takes longer. So the process outlives a caller who has waited long, and the same question
// asked again goes on with it.
//
// Thread rules: BackupJobs' thread.
#ifndef MAINSTAY_AGENT_BACKUP_BACKUP_READING_H_
#define MAINSTAY_AGENT_BACKUP_BACKUP_READING_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "agent/backup/worker_process.h"
#include "lib/base/time.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class BackupReading {
 public:
  struct Question {
    rpc::BackupQuery question;
    MonoTime deadline;
    std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done;
  };
  // Only while no caller waits. `url`: of the storage.
  void Begin(Question asked, WorkerJob job, const std::string& url);
  void Poll();
  void Stop() { process_.Kill(); }

  bool caller_waits() const { return asked_.done != nullptr; }
  bool running() const { return process_.running(); }

 private:
  void Answer(absl::StatusOr<rpc::BackupAnswer> answer);

  WorkerProcess process_;
  Question asked_;
  WorkerJob job_;
  std::string where_;
  MonoTime began_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_BACKUP_READING_H_
