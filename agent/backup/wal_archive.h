// Runs WAL archiving (lib/backup/postgres/wal_archiver.h) on a PostgreSQL primary when backup.url is set. On a
// standby, it keeps the unarchived WAL that it would need after a failover (lib/backup/postgres/unarchived_wal.h).
//
//   WalArchive archive(config, [api] { return api->Snapshot(); });
//   archive.Start();
//   archive.Stop(seconds(1));
//
// One thread at a lower priority; neither the loop nor the probe ever waits for it.
// Thread rules: the owner's thread; status and CheckSoon from any.
#ifndef MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_
#define MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "agent/backup/archiver.h"
#include "agent/config/config.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

backup::WalArchiver::Options ArchiverOptions(const Config& config);

class WalArchive : public Archiver {
 public:
  WalArchive(const Config& config, StatusSource look);
  ~WalArchive() override;

  void Start() override;
  bool Stop(Duration patience) final;
  void Configure(const Config& config) override;
  void Hurry() override;
  void StoreRest(Duration timeout) override;  // from the files, if the server has stopped
  void CheckSoon() override;
  backup::ArchiveStatus status() const override;
  std::unique_ptr<backup::Survey> NewSurvey(store::ObjectStore* store,
                                            const std::string& cluster) const override {
    return std::make_unique<backup::ArchiveSurvey>(store, cluster);
  }

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_WAL_ARCHIVE_H_
