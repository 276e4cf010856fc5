// What an archive no longer needs: everything that is not needed to restore any second since some time.
//
//   MAINSTAY_ASSIGN_OR_RETURN(Catalog all, ReadCatalog(store, cluster, deadline));
//   const Catalog own = HistoryOf(all, archive, now_ms - kQuietMs);
//   MAINSTAY_RETURN_IF_ERROR(Expire(store, PlanExpiry(own, now_ms - keep_ms), now_ms));
//
// The newest backup that can be restored always stays, with all WAL after it, and everything does while none is newer
// than that time. With an increment stays what it builds on. A backup is taken off the list first (done.json) and then
// deleted, the newest first, so an end at any moment leaves nothing that looks complete and is not. Only objects
// with names of ours are touched, and only archives of the own cluster. One deleter at a time: who leads.
#ifndef MAINSTAY_LIB_BACKUP_RETENTION_H_
#define MAINSTAY_LIB_BACKUP_RETENTION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/backup/catalog.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// So old is what was begun and is not complete before it counts as given up.
inline constexpr int64_t kUnfinishedMs = 24LL * 3600 * 1000;

// What was written to since then may be the archive of another cluster that is alive: a copy has the same data.
inline constexpr int64_t kQuietMs = 2 * 3600 * 1000;

struct Expiry {
  struct Backup {
    std::string id, builds_on;
    uint64_t start = 0;  // of the WAL that it needs
  };
  struct Archive {
    ArchiveInfo info;
    bool whole = false;           // nothing of it is needed
    std::vector<Backup> backups;  // these are not, newest first
    uint64_t wal_before = 0;      // nor is WAL before this
    std::string oldest;           // the first backup that is needed
  };
  std::vector<Archive> archives;
};
// `since_ms`: every second from then on stays restorable, as far as it is now.
Expiry PlanExpiry(const Catalog& catalog, int64_t since_ms);

// Deletes what the plan says, and what is left of backups that were begun a day ago and never completed. Those whose
// done.json is damaged stay as long as they would otherwise. When the storage refuses some deletions, the others are
// made all the same, and the error tells of the first.
absl::Status Expire(store::ObjectStore* store, const Expiry& plan, int64_t now_ms);

// Deletes what there is of a backup that failed, as far as possible.
void DeleteGivenUp(store::ObjectStore* store, const std::string& backup_folder);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_RETENTION_H_
