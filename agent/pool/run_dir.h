// Writes the files that PgBouncer reads. Password and certificates are copied, so the last good ones stay in force.
#ifndef MAINSTAY_AGENT_POOL_RUN_DIR_H_
#define MAINSTAY_AGENT_POOL_RUN_DIR_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/pool.h"

namespace mainstay::pool {

inline constexpr size_t kMaxFile = 1 << 20;

struct RunFiles {
  std::string password;  // "": unreadable
  uint64_t digest = 0;   // changes when PgBouncer has to reload
  absl::Status inputs;   // the first password or certificate file that could not be used
  bool closed = false;   // tls.required without a certificate: no new client is admitted
};

// Leaves the server that PgBouncer uses, and its reloadable parameters, as they are.
absl::StatusOr<RunFiles> WriteRunDir(agent::PoolSettings settings);
// What PgBouncer has logged since the last call. It is a sample: lines may be missing.
absl::StatusOr<std::string> TakeLog(const std::string& run_dir);

}  // namespace mainstay::pool

#endif  // MAINSTAY_AGENT_POOL_RUN_DIR_H_
