// Starts, stops and kills the PostgreSQL server through the shim, and waits until it accepts connections.
// `starts` is the shim's count of starts, which identifies one run of the server.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_POSTMASTER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_POSTMASTER_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/common/grace_period.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/conf/settings_guard.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/peers.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/settings_review.h"
#include "lib/engine/postgres/slots.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

class Postmaster {
 public:
  // `drop_sessions` is called before each start and stop.
  Postmaster(const Instance& instance, SettingsGuard& guard, const Peers& peers, ControlSession& control,
             ConfStore& conf, SettingsReview& review, PrimaryClient& leader, ReplicationSlots& slots,
             std::function<void()> drop_sessions);

  absl::StatusOr<uint32_t> StartAs(shim::StartKind kind, election::Epoch epoch, MonoTime deadline);
  // Starts a standby without an upstream and waits until it accepts connections.
  absl::Status StartDetached(MonoTime deadline);
  absl::Status WaitAccepting(const std::string& directory, uint32_t starts, MonoTime deadline);
  absl::Status AwaitRecovered(uint32_t starts, MonoTime deadline);
  static std::string IsolatedSocketDir(const Options& options);

  // A standby that takes no connections is "closed" (closed_standby.cc).
  static MonoTime ClosedFrom(MonoTime deadline);  // a standby that still refuses them then is closed
  absl::Status AwaitStandby(uint32_t starts, MonoTime deadline);  // DeadlineExceeded: it is closed
  // Per postmaster.pid, or if locked out. A hung or full server has finished starting.
  bool StillStarting() const;
  bool NeverStreamed(uint32_t starts, MonoTime deadline);  // for a closed standby, since this start
  bool KnownClosed(uint32_t starts) const { return closed_starts_ == starts; }
  void ForgetClosed();  // call when it gets an upstream

  // A standby keeps the exclusive locks of a lost primary's transactions. One on a catalog locks the agent out
  // until the standby is promoted or streams again, so it is restarted without a stream and counts as closed.
  // The check runs only after an operation has timed out, to cost an ordinary failover nothing.
  void NoteOutcome(const absl::Status& status);
  absl::Status CloseIfLockedOut();  // has its own timeouts, since that of a freeze is too short
  bool LockedOut() const { return locked_out_; }

  uint64_t FlushedOr(uint64_t probed);  // the end of the primary's WAL now, or `probed` if it does not answer
  // Waits until a running standby has `written`, or only stop_timeout is left of `grace`. DeadlineExceeded: `until`
  // came first.
  absl::Status AwaitCatchUp(GracePeriod* grace, uint64_t written, MonoTime until);
  // A fast shutdown, then a kill. Within `grace`, the kill waits for a standby to have the WAL, which is known to
  // reach `written`.
  // With `awaits_storage` it also waits for a volume that works through a backlog, beyond `deadline`.
  absl::Status StopClean(MonoTime deadline, bool awaits_storage = false, GracePeriod* grace = nullptr,
                         uint64_t written = 0);
  absl::Status StopIfRunning(MonoTime deadline);
  // Waits for any sign of life, and stops a server that gives none within hung_standby_timeout.
  absl::Status StopIfHung(MonoTime deadline);
  absl::Status Kill(MonoTime deadline);

  std::string FullDisks() const;
  absl::Status WithFullDisks(absl::Status status) const;  // adds the full volumes to an error

 private:
  absl::StatusOr<uint32_t> LaunchDetached(MonoTime deadline);
  bool CatalogLocked() const;
  absl::Status RaiseWalLevel(MonoTime deadline);
  // True if the shutdown is only waiting for the archiver.
  bool WaitsOnlyForArchiver(MonoTime deadline);
  uint64_t ReceivedBy(const election::Member& standby, MonoTime deadline);  // 0: unknown
  absl::Status AwaitSuccessor(GracePeriod* grace, uint64_t written);
  void AskToQuit(MonoTime deadline);

  const Options& options_;
  const DataDir& dir_;
  const Canceller& canceller_;
  shim::Client& shim_;
  StatusBoard& board_;
  Binaries& binaries_;
  SettingsGuard& guard_;
  const Peers& peers_;
  ControlSession& control_;
  ConfStore& conf_;
  SettingsReview& review_;
  PrimaryClient& leader_;
  ReplicationSlots& slots_;

  const std::function<void()> drop_sessions_;
  uint32_t closed_starts_ = 0;  // the last start without a stream that takes no connections
  bool timed_out_ = false, closing_ = false, locked_out_ = false;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_POSTMASTER_H_
