// Owns the agent's parts for PostgreSQL's backups: WAL archiving, base backups, dumps and requested jobs. Their
// threads start once the configuration asks for them, which may be at a reload.
//
//   BackupParts backups(&config, tls, driver, api);
//   backups.Start();
//   backups.Reconfigure();
//   backups.Stop(seconds(1));
//
// Thread rules: the loop.
#ifndef MAINSTAY_AGENT_BACKUP_BACKUP_PARTS_H_
#define MAINSTAY_AGENT_BACKUP_BACKUP_PARTS_H_

#include <memory>

#include "agent/backup/backup_jobs.h"
#include "agent/backup/backup_schedule.h"
#include "agent/backup/dump_schedule.h"
#include "agent/backup/wal_archive.h"
#include "agent/config/config.h"
#include "agent/driver/agent_api.h"
#include "agent/driver/driver.h"
#include "agent/runtime/base/part.h"

namespace mainstay::agent {

class BackupParts : public Part {
 public:
  // `config` is the one in force, and outlives this.
  BackupParts(const Config* config, std::shared_ptr<rpc::TlsFiles> tls, Driver* driver, AgentApi* api);

  void Start() override;  // what the configuration needs and does not run yet
  void Reconfigure();     // after a reload
  void Leave() override { archive_.Hurry(); }
  // Stop then first stores the rest of the WAL; nothing may be changing the data directory.
  void AllowLastUpload() { last_upload_ = true; }
  bool Stop(Duration timeout) override;

 private:
  const Config* const config_;
  Driver* const driver_;
  WalArchive archive_;
  BackupSchedule schedule_;
  DumpSchedule dumps_;
  BackupJobs jobs_;
  bool started_ = false, dumps_started_ = false, last_upload_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_BACKUP_PARTS_H_
