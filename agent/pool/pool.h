// `mainstay pool` steers a stock PgBouncer that runs beside it (docs/POOL.md). No client's traffic passes through it.
//
//   Watcher       asks each member whether it is the primary, and whether it is about to stop
//   Steering      decides where PgBouncer connects, and whether it holds its clients
//   Controller    carries that out by files (run_dir.h) and the Console, and reports to the primary's agent
//   CommitCheck   proves that a client can commit
//
// The agent's side is lib/engine/postgres/pools.h.
#ifndef MAINSTAY_AGENT_POOL_POOL_H_
#define MAINSTAY_AGENT_POOL_POOL_H_

#include "absl/status/status.h"
#include "agent/config/pool.h"

namespace mainstay::pool {

// Returns the exit code. `prepare`: only writes the files with which PgBouncer starts.
int Run(const agent::PoolSettings& settings, const agent::ConfigSource& source, bool prepare);
// Has the running PgBouncer replace each server connection once its transaction has ended.
absl::Status Reconnect(const agent::PoolSettings& settings);

}  // namespace mainstay::pool

#endif  // MAINSTAY_AGENT_POOL_POOL_H_
