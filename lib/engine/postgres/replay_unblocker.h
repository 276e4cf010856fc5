// Disconnects the clients that hold up a standby's replay while the cluster waits for that replay.
//
// A promotion replays all WAL first. So does a standby before it starts a walreceiver, and until then it can
// acknowledge nothing. A recovery conflict stops replay for up to max_standby_streaming_delay, possibly for ever,
// and a query that is retried causes the next one. So every conflict is ended until the replay is done.
//
// Lowering that setting would not do. The startup process does not reread it during a conflict, ALTER SYSTEM can
// override it, and a cancelled query is back at once while the server pauses for 5 ms after each cancellation.
// Clients that must reconnect leave replay time to advance, and nothing has to be restored afterwards.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_REPLAY_UNBLOCKER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_REPLAY_UNBLOCKER_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/backoff.h"
#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/instance.h"

namespace mainstay::engine::postgres {

class ReplayUnblocker {
 public:
  ReplayUnblocker(const Instance& instance, ControlSession& control, ConfStore& conf)
      : canceller_(instance.canceller), control_(control), conf_(conf) {}

  // Ends the present conflict, if any. For each round of a loop that waits for replay.
  absl::Status Poll(MonoTime deadline) { return Unblock(0, deadline).status(); }

  // Before a standby waits for its new primary: goes on with a replay that has met conflicts, so that both replay
  // at the same time.
  void Continue(MonoTime deadline);

  // After a standby was attached: polls until it streams `timeline`, or its stream is missing for another reason
  // than replay. The probes take over after some seconds.
  absl::Status AwaitStream(uint32_t timeline, MonoTime deadline);

  // With each probe of a standby. Acts only without a stream, as after a restart of the primary.
  void Step(const election::DbReport& report, MonoTime deadline);

 private:
  enum class Replay : uint8_t { kStreaming, kWaitsForWal, kRunning };

  absl::StatusOr<Replay> Unblock(uint32_t timeline, MonoTime deadline);
  absl::Status EndConflict(uint64_t replayed, MonoTime deadline);
  void PollWhileReplaying(MonoTime deadline);

  const Canceller& canceller_;
  ControlSession& control_;
  ConfStore& conf_;

  MonoTime polled_at_;
  Duration blocked_{};        // in total, since the standby last streamed
  uint64_t conflict_at_ = 0;  // the replay position of the last conflict that was ended; 0: none since then
  Backoff wake_{std::chrono::milliseconds(5), std::chrono::seconds(1)};
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_REPLAY_UNBLOCKER_H_
