// Connects to the primary over TCP as the replication role: verifies its identity and epoch, reads its
// timeline history, and creates this member's replication slot there.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::engine::postgres {

// What the replication role can read from the primary.
struct PrimaryInfo {
  std::string system_id;
  uint32_t timeline = 0;
  uint32_t checkpoint_timeline = 0;
  uint64_t end = 0;
  uint64_t wal_segment = 16 << 20;  // bytes per WAL segment
  Lineage lineage;
};

struct Target {  // the primary to follow
  election::Member member;
  election::Epoch epoch = 0;
  std::string cluster_id;
  std::string why;  // why the data are cloned again, for messages
};

class PrimaryClient {
 public:
  explicit PrimaryClient(const Instance& instance);

  absl::StatusOr<std::unique_ptr<Connection>> Connect(const election::Member& leader, MonoTime deadline);
  // Fails unless it is the target's database, open under the target's epoch.
  absl::StatusOr<PrimaryInfo> Ask(Connection* session, const Target& target, MonoTime deadline);
  // Waits until the primary's last checkpoint is on its current timeline; refreshes `facts`.
  absl::Status AwaitCheckpoint(Connection* session, const Target& target, PrimaryInfo* facts,
                               MonoTime deadline);
  absl::Status EnsureSlot(Connection* session, MonoTime deadline);

  absl::StatusOr<ConnectOptions> OptionsFor(const election::Member& leader) const;
  absl::StatusOr<std::string> Conninfo(const election::Member& leader,
                                       const std::string& application_name) const;
  // The role of a standby with this data nonce that streams from the target.
  absl::StatusOr<RoleState> RoleFor(const Target& target, const std::string& nonce) const;

 private:
  static absl::StatusOr<Lineage> LeaderLineage(Connection* session, uint32_t timeline, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_
