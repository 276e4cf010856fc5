// The free space that a major upgrade needs, and the time that it takes beyond restoring the schema.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_ESTIMATE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_ESTIMATE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/datadir/volumes.h"

namespace mainstay::engine::postgres {

struct UpgradeSizes {
  uint64_t wal_segment = 0;
  // By tablespace, 0 for the data directory: the catalogs, and the empty indexes that the links later replace.
  std::map<int64_t, uint64_t> created;
  uint64_t transaction_status = 0;  // pg_xact and pg_multixact
  uint64_t unarchived_wal = 0;
  uint64_t files = 0;  // that are linked

  uint64_t WalLimit() const;  // max_wal_size of the new cluster while it gets the schema
};

std::string TablespacePath(const std::string& data_dir, int64_t tablespace);
// For the upgrade, and so for its rehearsal, which copies less.
std::vector<RoomNeeded> RoomForUpgrade(const UpgradeSizes& sizes, const std::string& data_dir);
// Copies and links a sample in `scratch`, which is on the data's volume, and scales the time that this takes.
absl::StatusOr<Duration> TimeToCopyAndLink(const UpgradeSizes& sizes, const std::string& scratch);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_ESTIMATE_H_
