// Stores a primary's log in backup.url: PostgreSQL's WAL (wal_archive.h) or Redis' replication stream
// (stream_archive.h). Neither the loop nor the probe ever waits for its threads.
//
// Thread rules: the owner's thread; status, CheckSoon and NewSurvey from any.
#ifndef MAINSTAY_AGENT_BACKUP_ARCHIVER_H_
#define MAINSTAY_AGENT_BACKUP_ARCHIVER_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "lib/backup/postgres/summary.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

class Archiver {
 public:
  // Called from any thread; must not block.
  using StatusSource = std::function<std::shared_ptr<const rpc::StatusView>()>;

  Archiver() = default;
  virtual ~Archiver() = default;
  Archiver(const Archiver&) = delete;
  Archiver& operator=(const Archiver&) = delete;

  virtual void Start() = 0;
  // False: a thread did not end in time and was left behind.
  virtual bool Stop(Duration timeout) = 0;
  virtual void Configure(const Config& config) = 0;
  // The agent begins to stop: uploads now, beside the handover.
  virtual void Hurry() = 0;
  // If this member was the primary last, waits until the rest of its log is stored. A failure is logged. Nothing
  // may be changing the data directory.
  virtual void StoreRest(Duration timeout) = 0;
  virtual void CheckSoon() = 0;  // that the storage still has the archive's description
  virtual backup::ArchiveStatus status() const = 0;
  virtual std::unique_ptr<backup::Survey> NewSurvey(store::ObjectStore* store,
                                                    const std::string& cluster) const = 0;
};

// A write that one upload just missed must be stored within `lag`, so the next upload has to end by then.
inline Duration UploadInterval(Duration lag, Duration last_took) {
  return lag - std::clamp(2 * last_took, lag / 5, lag / 2);
}

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_ARCHIVER_H_
