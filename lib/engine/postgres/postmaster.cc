#include "lib/engine/postgres/postmaster.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/wal/wal_end.h"

namespace mainstay::engine::postgres {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr char kCatalogLocks[] =
    "SELECT FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND relation < 16384"
    " AND database IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))";

}  // namespace

Postmaster::Postmaster(const Instance& instance, SettingsGuard& guard, const Peers& peers,
                       ControlSession& control, ConfStore& conf, SettingsReview& review,
                       PrimaryClient& leader, ReplicationSlots& slots, std::function<void()> drop_sessions)
    : options_(instance.options),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      guard_(guard),
      peers_(peers),
      control_(control),
      conf_(conf),
      review_(review),
      leader_(leader),
      slots_(slots),
      drop_sessions_(std::move(drop_sessions)) {}

absl::StatusOr<uint32_t> Postmaster::StartAs(shim::StartKind kind, election::Epoch epoch, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));
  if (dir_.Has(Marker::kRewinding)) {
    return absl::FailedPreconditionError(
        absl::StrCat(dir_.path(), " is half rewound and must not be started: it will be cloned again"));
  }
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckUnused());
  for (const std::string& sockets : {options_.socket_dir, IsolatedSocketDir(options_)})
    RemoveDeadSocketLock(sockets, options_.port);
  drop_sessions_();
  slots_.Starting();
  ForgetClosed();  // another shim counts from the beginning
  if (kind == shim::StartKind::kStandby) {
    // A failed promotion may have left recovery.signal, which would stay until this server restarts as
    // primary.
    MAINSTAY_RETURN_IF_ERROR(dir_.SetRecoverySignal(false));
    MAINSTAY_RETURN_IF_ERROR(StandbySlots::Unproven(dir_.path(), dir_.Nonce()));
    // The server explains better why it cannot use pg_wal.
    if (const absl::Status completed = CompleteFirstSegments(dir_.In("pg_wal")); !completed.ok())
      Log(LogLevel::kWarn, "postgres", "could not check the first segment of the newest timeline",
          {{"error", completed}});
  }
  MAINSTAY_RETURN_IF_ERROR(review_.TrySettings(kind, deadline));
  if (kind == shim::StartKind::kStandby && review_.wal_minimal())
    MAINSTAY_RETURN_IF_ERROR(RaiseWalLevel(deadline));
  return shim_.Start(kind, epoch, deadline);
}

// Adopted data written with wal_level = minimal cannot start as a standby until they have run once with a
// higher level. The server is isolated, so no client can reach it.
absl::Status Postmaster::RaiseWalLevel(MonoTime deadline) {
  Log(LogLevel::kInfo, "postgres",
      "the data were written with wal_level = minimal: starting once without it");
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(false));
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, shim_.Start(shim::StartKind::kIsolated, 0, deadline));
  const absl::Status open = WaitAccepting(IsolatedSocketDir(options_), starts, deadline);
  const absl::Status stopped = StopClean(deadline);
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  MAINSTAY_RETURN_IF_ERROR(open);
  return stopped;
}

absl::StatusOr<uint32_t> Postmaster::LaunchDetached(MonoTime deadline) {
  if (dir_.Empty()) return absl::FailedPreconditionError("there are no data to start");
  MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));  // before the files are changed
  conf_.LoadRole();
  MAINSTAY_RETURN_IF_ERROR(slots_.NoteFormer(deadline));
  RoleState role = StandbyRole(conf_.role().epoch);
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  return StartAs(shim::StartKind::kStandby, 0, deadline);
}

absl::Status Postmaster::StartDetached(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts, LaunchDetached(deadline));
  const absl::Status open = WaitAccepting(options_.socket_dir, starts, deadline);
  closed_starts_ = absl::IsDeadlineExceeded(open) ? starts : 0;
  return WithFullDisks(open);
}

absl::Status Postmaster::WaitAccepting(const std::string& directory, uint32_t starts, MonoTime deadline) {
  Duration pause = milliseconds(1);
  MonoTime look = BootClock().Now() + milliseconds(50);
  absl::Status last;
  for (;;) {
    // Check postmaster.pid first: each refused connection costs a process and a line in the server's log.
    const std::string says = dir_.PostmasterStatus();
    last = says == "starting" || says == "stopping" ? absl::UnavailableError("the database is " + says)
                                                    : control_.ConnectIn(directory, deadline);
    if (last.ok()) {
      guard_.Started();
      locked_out_ = false;
    }
    if (last.ok() || absl::IsCancelled(last)) return last;
    // Waiting does not fix a wrong password.
    if (absl::IsUnauthenticated(last)) return last;
    const MonoTime now = BootClock().Now();
    if (now >= deadline)
      return absl::DeadlineExceededError(
          absl::StrCat("the database does not accept connections yet: ", last.message()));
    if (now >= look) {
      look = now + milliseconds(50);
      board_.NoteProgress();  // waiting for the start is not a hang
      MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
      if (!state.running() || state.starts != starts) {
        return review_.StartEnded(deadline);
      }
    }
    if (absl::Status slept = canceller_.Sleep(pause, deadline); absl::IsCancelled(slept)) return slept;
    pause = std::min<Duration>(pause * 5 / 4, milliseconds(10));
  }
}

// Each WAL segment that the recovery begins restarts the timeout.
absl::Status Postmaster::AwaitRecovered(uint32_t starts, MonoTime deadline) {
  const Duration patience = deadline - BootClock().Now();
  std::string reached;
  for (;;) {
    const absl::Status open =
        WaitAccepting(options_.socket_dir, starts, std::min(deadline, BootClock().Now() + seconds(1)));
    if (!absl::IsDeadlineExceeded(open)) return open;
    const std::string at = ReadFile(dir_.In(kReplayingName), 100).value_or("");
    if (at != reached) {
      reached = at;
      deadline = BootClock().Now() + patience;
      board_.SetActivity(absl::StrCat("opening: replaying ", absl::StripAsciiWhitespace(at)));
    } else if (BootClock().Now() >= deadline) {
      return open;
    }
  }
}

// Describes those of the database's volumes that are full; "" if none is.
std::string Postmaster::FullDisks() const {
  std::vector<std::string> paths = {dir_.path(), dir_.In("pg_wal")};
  for (const Tablespace& t : LinkedTablespaces(dir_.path()).value_or(std::vector<Tablespace>()))
    paths.push_back(t.folder);
  return FullVolumes(paths);
}

// A server that cannot write exits without giving its clients a reason.
absl::Status Postmaster::WithFullDisks(absl::Status status) const {
  if (status.ok() || absl::IsCancelled(status)) return status;
  const std::string full = FullDisks();
  return full.empty() ? status : absl::Status(status.code(), absl::StrCat(full, "; ", status.message()));
}

// Mistaking a standby with a long replay for a closed one costs little: a restart resumes at its last
// restartpoint. Crash recovery has no restartpoints and would start over, so it is never interrupted.
MonoTime Postmaster::ClosedFrom(MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  return now + std::min<Duration>(seconds(5), std::max<Duration>((deadline - now) / 2, Duration(0)));
}

bool Postmaster::StillStarting() const { return locked_out_ || dir_.PostmasterStatus() == "starting"; }

void Postmaster::ForgetClosed() {
  closed_starts_ = 0;
  locked_out_ = false;
}

void Postmaster::NoteOutcome(const absl::Status& status) {
  if (status.ok()) timed_out_ = closing_ = false;
  if (absl::IsDeadlineExceeded(status) || SqlState(status) == kLockTimeout) timed_out_ = true;
}

bool Postmaster::CatalogLocked() const {
  const ConnectOptions login = control_.Local(options_.superuser, options_.socket_dir, 0);
  // A server that is not hung rejects this value at once, before it reads any catalog.
  ConnectOptions ping = login;
  ping.emplace_back("replication", "mainstay-ping");
  if (SqlState(Connection(&canceller_).Connect(ping, BootClock().Now() + milliseconds(200))).empty())
    return false;
  const MonoTime began = BootClock().Now();
  Connection session(&canceller_);
  absl::Status status = session.Begin(login);
  while (status.ok() || absl::IsDeadlineExceeded(status)) {
    // More than the session's lock_timeout. A login may also wait for the disk, and a restart would only add to that.
    const Duration timeout = board_.HasStorageBacklog() ? seconds(15) : milliseconds(1500);
    if (BootClock().Now() >= began + timeout)
      return true;          // lock_timeout does not apply before authentication
    board_.NoteProgress();  // this outlasts a freeze's deadline, but is no hang
    const MonoTime slice = BootClock().Now() + milliseconds(100);
    if (session.connecting()) {
      status = session.AwaitConnected(slice);
      if (status.ok()) status = session.Send(kCatalogLocks, {});
      continue;
    }
    const auto locks = session.Await(slice);
    if (locks.ok()) return locks->size() > 0;
    status = locks.status();
  }
  return SqlState(status) == kLockTimeout;
}

absl::Status Postmaster::CloseIfLockedOut() {
  if (!timed_out_ || StillStarting() || !dir_.HasStandbySignal()) return absl::OkStatus();
  if (!closing_ && !CatalogLocked()) return absl::OkStatus();
  Log(LogLevel::kWarn, "postgres",
      "the standby's sessions wait, as for a catalog that the former primary had locked: restarting it");
  const MonoTime deadline = BootClock().Now() + seconds(10);
  const absl::Status stopped = StopIfRunning(deadline);
  board_.NoteProgress();
  const absl::StatusOr<uint32_t> starts = stopped.ok() ? LaunchDetached(deadline) : stopped;
  closing_ = absl::IsCancelled(starts.status());  // a slow restart goes on in the next attempt
  MAINSTAY_ASSIGN_OR_RETURN(closed_starts_, starts);
  locked_out_ = true;
  return absl::OkStatus();
}

absl::Status Postmaster::AwaitStandby(uint32_t starts, MonoTime deadline) {
  if (locked_out_) return absl::DeadlineExceededError("a catalog of the standby is locked");
  const MonoTime until =
      closed_starts_ == starts ? BootClock().Now() + std::chrono::milliseconds(20) : ClosedFrom(deadline);
  return WaitAccepting(options_.socket_dir, starts, until);
}

// Crash recovery does not stream. If the server is still in it after loading a configuration without an
// upstream, no stream will start.
bool Postmaster::NeverStreamed(uint32_t starts, MonoTime deadline) {
  if (closed_starts_ == starts) return true;
  if (SqlState(control_.Connect(deadline)) != kCannotConnectNow) return false;
  const auto control = binaries_.ReadControlData(deadline);
  if (control.ok() && control->crashed()) closed_starts_ = starts;
  return closed_starts_ == starts;
}

std::string Postmaster::IsolatedSocketDir(const Options& options) {
  return options.private_socket_dir.empty() ? DirName(options.data_dir) : options.private_socket_dir;
}

}  // namespace mainstay::engine::postgres
