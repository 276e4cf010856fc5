// Whether a server has replayed all of a restored stream. Restores, drills and the engine share this.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_DATA_REPLAY_CHECK_H_
#define MAINSTAY_LIB_ENGINE_REDIS_DATA_REPLAY_CHECK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "lib/engine/redis/info/info.h"

namespace mainstay::engine::redis {

// DataLoss: commands of the stream failed. The server's loader goes on after them.
inline absl::Status CheckReplay(const Info& loaded) {
  const int64_t failed = loaded.stats ? loaded.stats->replication_errors : 0;
  if (failed == 0) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      failed,
      " commands of the stream failed when they were replayed; a server on the data of `mainstay restore "
      "--to` names them in its log"));
}

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_DATA_REPLAY_CHECK_H_
