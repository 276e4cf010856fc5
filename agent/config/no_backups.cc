#include "agent/config/no_backups.h"

#include <errno.h>
#include <unistd.h>

#include "agent/config/accepted.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

std::string NoBackupsFile(const Config& config) { return StateDir(config) + "/mainstay-no-backups"; }

}  // namespace

absl::Status NoteNoBackups(const Config& config, const std::string& why) {
  if (StateDir(config).empty()) return absl::OkStatus();
  const std::string file = NoBackupsFile(config);
  if (!why.empty()) return AtomicWriteFile(file, why);
  return unlink(file.c_str()) == 0 || errno == ENOENT ? absl::OkStatus() : ErrnoStatus(errno, "remove", file);
}

absl::Status CheckMayBackUp(const Config& config) {
  if (StateDir(config).empty() || access(NoBackupsFile(config).c_str(), F_OK) != 0) return absl::OkStatus();
  const absl::StatusOr<std::string> why = ReadFile(NoBackupsFile(config), 4096);
  return why.ok() ? absl::FailedPreconditionError(*why) : why.status();
}

}  // namespace mainstay::agent
