// The state of an archive for status and metrics: its oldest and newest base backup, and the gap after the
// previous archive. A refresh takes a few requests, usually one.
//
//   ArchiveSummary known;
//   periodically: MAINSTAY_RETURN_IF_ERROR(RefreshSummary(store, "pg", archive_id, false, deadline, &known));
//
// Errors: those of the storage; `known` stays as it was.
#ifndef MAINSTAY_LIB_BACKUP_SUMMARY_H_
#define MAINSTAY_LIB_BACKUP_SUMMARY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/catalog.h"
#include "lib/backup/restorable_backups.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

struct ArchiveSummary {
  ArchiveInfo info;
  BackupInfo oldest, newest;  // restorable ones; without an id: there is none
  // The archive before this one (info.former) is still kept, and complete until then (0: not known). What was
  // written between then and oldest.ended_ms cannot be restored.
  bool former_kept = false;
  int64_t former_complete_ms = 0;
  std::vector<std::string> keys;  // the KeyFingerprints for which `oldest` and `newest` were chosen
  BackupNeed need;
};

// `archive`: the id. Reads everything if the archive changed or `again` is set; otherwise only if there are
// newer backups.
absl::Status RefreshSummary(store::ObjectStore* store, const std::string& cluster, const std::string& archive,
                            bool again, MonoTime deadline, ArchiveSummary* known,
                            const std::vector<std::string>& keys = {});

// Describes an archive that began after the current one, `archive`, and so is another cluster's. "": none.
absl::StatusOr<std::string> FindOtherCluster(store::ObjectStore* store, const std::string& cluster,
                                             const std::string& archive, MonoTime deadline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_SUMMARY_H_
