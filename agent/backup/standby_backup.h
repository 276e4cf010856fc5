// Delegates a base backup from the primary to a standby's agent (BackupJobs there). The standby reads its own
// files, so the primary spends no CPU on it, and the data cross the network once, compressed.
//
// Each call may block for some seconds.
#ifndef MAINSTAY_AGENT_BACKUP_STANDBY_BACKUP_H_
#define MAINSTAY_AGENT_BACKUP_STANDBY_BACKUP_H_

#include <memory>
#include <optional>
#include <string>

#include "agent/backup/worker_process.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::rpc {
class AdminClient;
}  // namespace mainstay::rpc

namespace mainstay::agent {

class StandbyBackup {
 public:
  explicit StandbyBackup(std::shared_ptr<rpc::TlsFiles> tls);
  ~StandbyBackup();

  // Fails if that agent is unreachable, of an older version, or configured for another storage.
  absl::Status Start(const std::string& member, const std::string& address,
                     const rpc::BackupJobRequest& order);
  bool running() const { return client_ != nullptr; }
  std::optional<WorkerResult> Ended();  // polls the standby; returns the result once
  const std::string& doing() const { return doing_; }
  void Cancel();

 private:
  const std::shared_ptr<rpc::TlsFiles> tls_;
  std::unique_ptr<rpc::AdminClient> client_;
  std::string member_, job_, doing_;
  MonoTime heard_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_STANDBY_BACKUP_H_
