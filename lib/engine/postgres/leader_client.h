// Another member's database over TCP, as the replication role:
// is it the leader that we were told of, what is its history?
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_LEADER_CLIENT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_LEADER_CLIENT_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/parts/canceller.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/engine/postgres/text/conf.h"
#include "lib/engine/postgres/text/history.h"
#include "lib/engine/postgres/text/options.h"

namespace mainstay::engine::postgres {

// A leader as the others see it over TCP, with the rights of the replication role.
struct LeaderFacts {
  std::string system_id;
  uint32_t timeline = 0;
  uint32_t checkpoint_timeline = 0;
  uint64_t end = 0;
  uint64_t wal_segment = 16 << 20;  // bytes of each file of its log
  Lineage lineage;
};

struct Target {  // whom to follow
  election::Member member;
  election::Epoch epoch = 0;
  std::string cluster_id;
  std::string why;  // a clone takes the place of data: for people
};

class LeaderClient {
 public:
  explicit LeaderClient(const Instance& instance);

  absl::StatusOr<std::unique_ptr<Connection>> Connect(const election::Member& leader, MonoTime deadline);
  // Fails unless it is the target's database, open under the target's epoch.
  absl::StatusOr<LeaderFacts> Ask(Connection* session, const Target& target, MonoTime deadline);
  // Until its last checkpoint is on its current timeline; refreshes `facts`.
  absl::Status AwaitCheckpoint(Connection* session, const Target& target, LeaderFacts* facts,
                               MonoTime deadline);
  absl::Status EnsureSlot(Connection* session, MonoTime deadline);

  absl::StatusOr<ConnectOptions> OptionsFor(const election::Member& leader) const;
  absl::StatusOr<std::string> Conninfo(const election::Member& leader,
                                       const std::string& application_name) const;
  // Of a standby that streams from the target into the data with this nonce.
  absl::StatusOr<RoleState> RoleFor(const Target& target, const std::string& nonce) const;

 private:
  static absl::StatusOr<Lineage> LeaderLineage(Connection* session, uint32_t timeline, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_LEADER_CLIENT_H_
