#include "agent/backup/backup_expiry.h"

#include <algorithm>
#include <utility>

#include "agent/backup/worker_job.h"
#include "lib/base/log.h"

namespace mainstay::agent {

void BackupExpiry::Ended(const std::string& problem) {
  problem_ = problem;
  if (problem.empty()) return again_.Reset();
  due_ = std::min(due_, BootClock().Now() + again_.NextJitteredDelay());
  Log(mainstay::LogLevel::kWarn, "backup", "old backups could not be deleted", {{"error", problem}});
}

bool BackupExpiry::Poll(const Config& config, const backup::ArchiveStatus& archive) {
  if (const auto end = process_.Ended()) {
    Ended(end->ok ? "" : end->text);
    return true;
  }
  if (running()) return false;
  const bool failing = !archive.problem.empty();
  if (std::exchange(storage_failing_, failing) && !failing && !problem_.empty()) Soon();
  // Until the archiver has tried, it is not known which archive is this cluster's.
  if (BootClock().Now() < due_ || (!archive.active && !failing)) return false;
  due_ = MonoTime::Never();
  const absl::Status started = process_.Start(ExpireJob(config, archive.archive));
  if (!started.ok()) Ended(std::string(started.message()));
  return !started.ok();
}

void BackupExpiry::Stop() {
  process_.Kill();
  due_ = MonoTime::Never();
  again_.Reset();
  problem_.clear();
}

}  // namespace mainstay::agent
