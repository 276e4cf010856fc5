// Stores a snapshot as the server sends it to a replica; it touches no disk on the way. If the storage stalls,
// the server gives up after its repl-timeout. A snapshot that FLUSHALL has aborted is begun again.
//
// Errors: those of the server and the storage.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_SERVER_MAKE_SNAPSHOT_H_
#define MAINSTAY_LIB_BACKUP_REDIS_SERVER_MAKE_SNAPSHOT_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/redis/layout.h"
#include "lib/backup/redis/server/replica_link.h"

namespace mainstay::backup::redis {

struct SnapshotOptions {
  std::string cluster, system_id;
  std::string archive;          // the replication id that the server must have; "": any
  std::vector<Source> sources;  // the first that answers is used
  // Of the member that asks for the snapshot. A source whose snapshot it could not load is passed over.
  ServerKind server;
  Settings settings;
  std::vector<AgeRecipient> recipients;
  std::vector<std::string> keys;  // their fingerprints
};

absl::StatusOr<Snapshot> MakeSnapshot(store::ObjectStore* store, const SnapshotOptions& options,
                                      const ProgressCallback& on_progress);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_SERVER_MAKE_SNAPSHOT_H_
