// Puts Redis' catalog into the forms that status, `backup list` and the coordinator share for all engines.
#ifndef MAINSTAY_AGENT_BACKUP_STREAM_SURVEY_H_
#define MAINSTAY_AGENT_BACKUP_STREAM_SURVEY_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/postgres/summary.h"
#include "lib/backup/redis/catalog.h"

namespace mainstay::agent {

backup::BackupInfo ToBackupInfo(const backup::redis::Snapshot& snapshot);
// An entry for each history, named by its newest archive.
backup::Catalog ToListedCatalog(const backup::redis::Catalog& catalog);

// Each look lists everything, so a large archive is looked at less often.
class StreamSurvey : public backup::Survey {
 public:
  StreamSurvey(store::ObjectStore* store, std::string cluster)
      : store_(store), cluster_(std::move(cluster)) {}

  absl::Status Look(const backup::ArchiveStatus& archive, const std::vector<std::string>& keys,
                    int64_t keep_since_ms) override;
  const backup::ArchiveSummary& summary() const override { return summary_; }

 private:
  store::ObjectStore* const store_;
  const std::string cluster_;
  backup::ArchiveSummary summary_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_STREAM_SURVEY_H_
