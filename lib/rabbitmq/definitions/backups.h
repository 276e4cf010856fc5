// Backups of RabbitMQ definitions and their retention: the newest N files of one directory, named
// definitions-<UTC time>.json, mode 0600 because they contain password hashes. `rabbitmqctl
// import_definitions` takes them as well.
//
// Thread rules: one writer. Errors: those of lib/base/file.h.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_BACKUPS_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_BACKUPS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

struct Backup {
  std::string path;
  int64_t unix_ms = 0;  // when it last matched the broker's definitions
};

inline constexpr size_t kMaxBackupBytes = size_t{64} << 20;

// The content and the name of a backup, in a directory or on a storage (stored_backups.h).
std::string BackupText(const Json& definitions);
std::string BackupFileName(int64_t unix_ms);

// Newest first. A directory that is not there has none.
absl::StatusOr<std::vector<Backup>> ListBackups(const std::string& dir);

// Writes a backup; if nothing changed since the newest one, only sets that file's time to `unix_ms`. Once a
// new file is safe, deletes all but the newest `keep`.
absl::StatusOr<Backup> KeepBackup(const std::string& dir, const Json& definitions, int64_t unix_ms,
                                  size_t keep);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_BACKUPS_H_
