// What the storage holds of a Redis cluster, and which times can be restored from it. Status, list, retention
// and restore all reason from these histories, so they agree.
//
// Memory grows with archives, snapshots and holes, not with pieces.
// Errors: those of the storage, which must bound each request (patient_store.h).
#ifndef MAINSTAY_LIB_BACKUP_REDIS_CATALOG_H_
#define MAINSTAY_LIB_BACKUP_REDIS_CATALOG_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/redis/layout.h"

namespace mainstay::backup::redis {

struct StoredArchive {
  Origin origin;                    // without archive.json: what its snapshots tell
  std::vector<Piece> runs;          // with a hole between each two
  std::vector<Snapshot> snapshots;  // whole ones
  // By id, why a snapshot cannot be used; "": it has no done.json.
  std::map<std::string, std::string> broken;
  std::string problem;  // of archive.json
};

struct Catalog {
  std::string root;
  std::vector<StoredArchive> archives;  // oldest first
  uint64_t requests = 0;                // about how many the reading took
};
absl::StatusOr<Catalog> ReadCatalog(store::ObjectStore* store, const std::string& cluster);

// The pieces of an archive that end at `offset` or later, by their beginning.
absl::StatusOr<std::vector<Piece>> ListPieces(store::ObjectStore* store, const std::string& folder,
                                              uint64_t offset);

// A stream without a hole, and the snapshots in it; or a snapshot that no stream follows.
struct Window {
  std::vector<const Snapshot*> snapshots;  // oldest first, at least one
  Piece run;

  int64_t from_ms() const { return snapshots.front()->time_ms; }
  int64_t to_ms() const { return std::max(run.complete_ms, from_ms()); }
  const Snapshot* SnapshotBefore(int64_t time_ms) const;  // the last one, or else the first
};

// An archive and those that it continues. It points into the catalog.
struct History {
  struct Link {
    const StoredArchive* archive = nullptr;
    uint64_t limit = UINT64_MAX;  // a failover lost what lies beyond
  };
  std::vector<Link> links;  // newest first
  std::vector<Piece> runs;
  std::vector<Window> windows;

  const Origin& origin() const { return links.front().archive->origin; }
  const Window* NewestState() const;  // null: no snapshot leads to the end of the stream
};
std::optional<History> FindHistory(const Catalog& catalog, const std::string& archive);
// One for each archive that no other continues, oldest first.
std::vector<History> Histories(const Catalog& catalog);
// This system identifier, and those of the clusters from whose backups it descends.
std::set<std::string> Ancestry(const Catalog& catalog, const std::string& system_id);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_CATALOG_H_
