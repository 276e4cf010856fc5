// What a copy of the leader's data needs on this member, learned before anything here is given up: room on
// each volume, and a folder for each tablespace.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/text/tablespaces.h"
#include "lib/engine/postgres/text/volumes.h"

namespace mainstay::engine::postgres {

struct CopyPlan {
  struct Folder {
    std::string at_leader;
    std::string here;
  };
  std::vector<Folder> tablespaces;
  std::vector<RoomNeeded> room;
  // Folders of the present copy's tablespaces that are certain to be this member's alone: they go with the
  // former data. (Members on one machine may have the same folder.)
  std::vector<std::string> own;

  // Options of pg_basebackup, for folders that differ from the leader's.
  std::vector<std::string> Mappings() const;
};

// Whether pg_rewind may work between the leader and these
// data: see CanBeRewound. Only where both are certain.
absl::StatusOr<bool> TablespacesCanBeRewound(Connection* leader, const std::string& data_dir,
                                             MonoTime deadline);

// `leader`: a session of the replication role. `data_dir` need not exist. Removes what interrupted copies
// left in the tablespaces' folders. FailedPrecondition: a tablespace has no place here.
absl::StatusOr<CopyPlan> PlanCopy(Connection* leader, const std::string& data_dir, const std::string& member,
                                  const std::string& system_id, MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_COPY_PLAN_H_
