// Builds the command lines of the `mainstay backup` helper processes:
// base backup, retention, storage options.
#ifndef MAINSTAY_AGENT_BACKUP_WORKER_JOB_H_
#define MAINSTAY_AGENT_BACKUP_WORKER_JOB_H_

#include <string>
#include <vector>

#include "agent/config/config.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

// Adds the storage's URL, the cluster, credentials, CA and encryption recipients.
void AddStorage(const Config& config, std::vector<std::string>* arguments);

// Equal on members whose backups go to the same place and can be read by the same keys.
uint64_t StorageHash(const Config& config);

// Whether a connection to the storage that was opened with one still serves the other.
bool SameStorage(const BackupConfig& a, const BackupConfig& b);

// Makes a base backup of the server at `host`; "": of the own one.
std::vector<std::string> BackupArguments(const Config& config, const rpc::BackupJobRequest& order,
                                         const std::string& host = "", uint16_t port = 0);
// Deletes what backup.keep no longer needs. `archive` may be "".
std::vector<std::string> ExpireArguments(const Config& config, const std::string& archive);

// A worker's error, "mainstay backup: no such bucket", without the words before the colon.
std::string StripCommandPrefix(const std::string& said);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_WORKER_JOB_H_
