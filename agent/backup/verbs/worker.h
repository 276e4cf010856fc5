// The entry point of the agent's worker process (agent/backup/worker_process.h).
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_WORKER_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_WORKER_H_

namespace mainstay::ctl {

// Lowers the priority of this process, and makes it die with the agent.
void BecomeWorker();
// Does the job in `job_fd`, and writes progress and result to `report_fd`. Returns the exit code.
int RunWorker(int job_fd, int report_fd);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_WORKER_H_
