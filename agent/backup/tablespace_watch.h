// Follows the primary's tablespaces, because a new one needs a base backup.
//
// Thread rules: BackupSchedule's thread.
#ifndef MAINSTAY_AGENT_BACKUP_TABLESPACE_WATCH_H_
#define MAINSTAY_AGENT_BACKUP_TABLESPACE_WATCH_H_

#include <chrono>
#include <string>
#include <vector>

#include "lib/backup/postgres/catalog.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/datadir/tablespaces.h"

namespace mainstay::agent {

class TablespaceWatch {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  // Reads pg_tblspc every kInterval, or `at_once`. True: the tablespaces have changed.
  bool Poll(const std::string& data_dir, MonoTime now, bool at_once);
  // The folders of those that `newest` lacks. Replaying CREATE TABLESPACE would write into the live folder, so
  // the members refuse a restore across it.
  std::vector<std::string> MissingIn(const backup::BackupInfo& newest) const;

  const std::string& error() const { return error_; }  // of the last read; "": it succeeded

 private:
  std::vector<engine::postgres::Tablespace> present_;
  std::string error_;
  MonoTime due_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_TABLESPACE_WATCH_H_
