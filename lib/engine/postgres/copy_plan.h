// Plans a clone before any local data are given up: the disk space needed on each volume, and a folder for
// each tablespace.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/volumes.h"

namespace mainstay::engine::postgres {

struct CopyPlan {
  struct Folder {
    std::string at_leader;
    std::string here;
  };
  std::vector<Folder> tablespaces;
  std::vector<RoomNeeded> room;
  // Tablespace folders of the current copy that certainly belong to this member alone; they are removed with
  // the old data. (Members on one machine may share a folder.)
  std::vector<std::string> own;

  // pg_basebackup's tablespace mappings, for folders that differ from the primary's.
  std::vector<std::string> Mappings() const;
};

// Whether the tablespace folders both here and on the primary allow pg_rewind: see CanBeRewound.
absl::StatusOr<bool> TablespacesCanBeRewound(Connection* leader, const std::string& data_dir,
                                             MonoTime deadline);

// `leader`: a session of the replication role. `data_dir` need not exist. Removes what interrupted copies
// left in the tablespaces' folders. FailedPrecondition: a tablespace has no place here.
absl::StatusOr<CopyPlan> PlanCopy(Connection* leader, const std::string& data_dir, const std::string& member,
                                  const std::string& system_id, MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_
