// Decides whether this member can follow the primary, needs pg_rewind, or must be cloned. It compares
// timelines and positions first, then the WAL itself, because the numbers alone can match by chance.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_COMPARER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_COMPARER_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal_position.h"

namespace mainstay::engine::postgres {

class WalComparer {
 public:
  explicit WalComparer(const Instance& instance);

  absl::StatusOr<Ancestry> CompareLogs(Connection* session, const Target& target, const PrimaryInfo& facts,
                                       uint64_t leader_end, const Position& at, MonoTime deadline);
  // The primary no longer has the WAL that these stopped data need next.
  bool StreamIsGone(Connection* session, const PrimaryInfo& facts, MonoTime deadline);

 private:
  const DataDir& dir_;
  const Canceller& canceller_;
  Binaries& binaries_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_COMPARER_H_
