// Finds the end of the local WAL, from the server or from its files, and caches it for when the server does
// not answer.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_POSITION_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_POSITION_H_

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/engine.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/wal/controldata.h"
#include "lib/engine/postgres/wal/wal_end.h"

namespace mainstay::engine::postgres {

struct Position {  // the proven end of the WAL
  uint64_t offset = 0;
  uint32_t timeline = 0;
  bool in_recovery = false;
  uint64_t to_replay = 0;  // standby: bytes not replayed yet
};

class WalPosition {
 public:
  WalPosition(const Instance& instance, ControlSession& control);

  absl::StatusOr<Position> OfPrimary(MonoTime deadline);
  // Unavailable: not proven yet; ask again.
  absl::StatusOr<Position> OfStandby(MonoTime deadline);
  // The same once the stream has ended, but the end of the last whole record: a promotion branches off there.
  absl::StatusOr<Position> OfDetachedStandby(MonoTime deadline);
  absl::StatusOr<Position> OnDisk(const ControlData& control, MonoTime deadline);
  absl::StatusOr<LogEnd> EndOfStopped(MonoTime deadline);
  absl::StatusOr<uint32_t> TimelineAt(uint64_t offset, MonoTime deadline);

  // Of a standby that has received nothing since its start; read once.
  absl::StatusOr<WalEnd> EndOnDisk(uint64_t replayed, MonoTime deadline);
  uint64_t known_end_on_disk() const { return wal_end_.value_or(WalEnd{}).offset; }
  void ForgetEndOnDisk() { wal_end_.reset(); }

  void Remember(uint64_t offset, uint32_t timeline) {
    last_offset_ = offset;
    last_timeline_ = timeline;
  }
  uint64_t last_offset() const { return last_offset_; }
  uint32_t last_timeline() const { return last_timeline_; }

 private:
  const DataDir& dir_;
  const Canceller& canceller_;
  Binaries& binaries_;
  ControlSession& control_;

  uint64_t last_offset_ = 0;
  uint32_t last_timeline_ = 0;
  std::optional<WalEnd> wal_end_;  // of this start, before anything was received
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_POSITION_H_
