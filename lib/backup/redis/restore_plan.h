// Chooses the snapshot and the pieces of the stream for a restore.
//
// Errors: those of the storage; NotFound, OutOfRange and DataLoss say what can be restored instead;
// FailedPrecondition: several clusters have written under this name.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_RESTORE_PLAN_H_
#define MAINSTAY_LIB_BACKUP_REDIS_RESTORE_PLAN_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/redis/catalog.h"

namespace mainstay::backup::redis {

struct Target {
  int64_t time_ms = 0;  // 0: the newest state
  // Only this one and those that it continues; or a system identifier, for that cluster or the last one that was
  // restored from it. "": any.
  std::string archive;
  std::string backup;     // the snapshot to start from; "": the best
  std::string system_id;  // only this cluster and its Ancestry; "": any
};

struct RestorePlan {
  struct Step {
    std::string object;
    Piece piece;
    uint64_t from = 0, to = 0;  // the part of it that is used
  };
  std::string root;
  int64_t target_ms = 0;
  int64_t complete_ms = 0;           // the stream has all writes until then
  int64_t witnessed_ms = INT64_MAX;  // the first such time of any piece, from the target on
  Snapshot snapshot;
  std::vector<Step> steps;
  std::vector<ServerKind> writers;
  std::vector<std::string> damage;  // of later snapshots, in place of which this one is used
  std::string lost_in;              // an archive with writes from around the target that a failover lost
  std::string others;               // a sentence on clusters that Target::system_id left out

  int64_t time_ms() const { return target_ms == 0 ? complete_ms : std::min(target_ms, complete_ms); }
  uint64_t stream_bytes() const { return steps.empty() ? 0 : steps.back().to - snapshot.offset; }
  uint64_t stored_bytes() const;
};

absl::StatusOr<RestorePlan> PlanRestore(store::ObjectStore* store, const Catalog& catalog,
                                        const Target& target);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_RESTORE_PLAN_H_
