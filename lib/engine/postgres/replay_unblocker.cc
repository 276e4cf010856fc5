#include "lib/engine/postgres/replay_unblocker.h"

#include <algorithm>
#include <string>

#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/conninfo.h"

namespace mainstay::engine::postgres {
namespace {

// Queries that end by themselves within this time cost nobody a connection.
constexpr Duration kToleratedConflicts = std::chrono::milliseconds(50);
constexpr Duration kUnblockInterval = std::chrono::milliseconds(3);
// Longer than wal_retrieve_retry_interval, after which a new stream may bring further conflicts.
constexpr Duration kStreamStartsWithin = std::chrono::milliseconds(300);
constexpr Duration kLongestStreamWait = std::chrono::seconds(5);  // no probe runs meanwhile

// BufferCleanup is 19's BufferPin. Names resolve in pg_catalog: the sessions pin search_path.
constexpr char kReplayState[] =
    "SELECT s.wait_event LIKE 'RecoveryConflict%' OR s.wait_event = 'BufferCleanup'"
    " OR s.wait_event_type IN ('Lock', 'BufferPin'),"
    " s.wait_event IN ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval', 'RecoveryPause',"
    " 'RecoveryApplyDelay'), pg_last_wal_replay_lsn(), w.status = 'streaming', w.received_tli, w.conninfo"
    " FROM pg_stat_activity s LEFT JOIN pg_stat_wal_receiver w ON true WHERE s.backend_type = 'startup'";
enum ReplayColumn : uint8_t {
  kInConflict,
  kReplayIdle,
  kReplayPosition,
  kReceiverStreams,
  kReceiverTimeline,
  kReceiverConninfo
};

}  // namespace

absl::Status ReplayUnblocker::EndConflict(uint64_t replayed, MonoTime deadline) {
  if (conflict_at_ == 0)
    Log(LogLevel::kWarn, "postgres",
        "queries hold up the replay that the cluster waits for: disconnecting the clients of this standby");
  MAINSTAY_RETURN_IF_ERROR(control_.EndClients(deadline));
  const MonoTime now = BootClock().Now();
  if (replayed != conflict_at_) {
    conflict_at_ = replayed;
    wake_.Reset();
    wake_.Failed(now);
  }
  if (now < wake_.due_at()) return absl::OkStatus();
  // Late in a conflict the startup process checks only once a second whether it is over. A signal ends its sleep.
  wake_.Failed(now);
  return conf_.Reload(deadline);
}

absl::StatusOr<ReplayUnblocker::Replay> ReplayUnblocker::Unblock(uint32_t timeline, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kReplayState, {}, deadline));
  const MonoTime now = BootClock().Now();
  // After a long gap it is not known since when the conflict lasts.
  const Duration elapsed = now - std::max(polled_at_, now - kToleratedConflicts / 2);
  polled_at_ = now;
  if (rows.size() == 0) return Replay::kWaitsForWal;  // it was promoted
  const auto name = [](const std::string& conninfo) { return ConninfoValue(conninfo, "application_name"); };
  const RoleState& role = conf_.role();
  if (!role.primary_conninfo.empty() && rows.truth(0, kReceiverStreams) &&
      rows.number(0, kReceiverTimeline) >= timeline &&
      name(rows.text(0, kReceiverConninfo)) == name(role.primary_conninfo))
    return Replay::kStreaming;
  if (rows.truth(0, kInConflict)) {
    blocked_ += elapsed;
    if (blocked_ > kToleratedConflicts)
      MAINSTAY_RETURN_IF_ERROR(EndConflict(rows.lsn(0, kReplayPosition), deadline));
  }
  return rows.truth(0, kReplayIdle) ? Replay::kWaitsForWal : Replay::kRunning;
}

absl::Status ReplayUnblocker::AwaitStream(uint32_t timeline, MonoTime deadline) {
  const MonoTime began = BootClock().Now();
  const MonoTime until = began + std::min(kLongestStreamWait, (deadline - began) / 2);
  for (MonoTime replaying_at = began;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Replay replay, Unblock(timeline, deadline));
    if (replay == Replay::kRunning) replaying_at = polled_at_;
    if (replay == Replay::kStreaming || polled_at_ >= std::min(until, replaying_at + kStreamStartsWithin))
      return absl::OkStatus();
    // Each poll takes CPU from the start of the stream, so hurry only once there has been a conflict.
    const Duration pause = blocked_ > Duration::zero() ? kUnblockInterval : kUnblockInterval * 5;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(pause, deadline));
  }
}

// Takes most of the time that it gets, because replay stands still again until the next call.
void ReplayUnblocker::PollWhileReplaying(MonoTime deadline) {
  const MonoTime began = BootClock().Now();
  const MonoTime until = began + (deadline - began) * 3 / 4;
  absl::Status status;
  while (status.ok() && BootClock().Now() < until) {
    const absl::StatusOr<Replay> replay = Unblock(0, deadline);
    if (replay.ok() && (*replay != Replay::kRunning || blocked_ == Duration::zero())) return;
    status = replay.ok() ? canceller_.Sleep(kUnblockInterval, deadline) : replay.status();
  }
  if (status.ok() || absl::IsCancelled(status)) return;
  blocked_ = Duration::zero();  // or Continue would wait again for a server that hangs
  static LogLimiter limiter(std::chrono::seconds(30));
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "postgres", "could not check whether queries keep this standby from streaming",
        {{"error", status}});
}

void ReplayUnblocker::Continue(MonoTime deadline) {
  if (blocked_ > Duration::zero())
    PollWhileReplaying(std::min(deadline, BootClock().Now() + kLongestStreamWait));
}

void ReplayUnblocker::Step(const election::DbReport& report, MonoTime deadline) {
  // A standby leader that follows an archive never streams, and nothing waits for its replay.
  const bool wants_no_stream = conf_.role().leads_standbys() && conf_.role().primary_conninfo.empty();
  if (wants_no_stream || !report.streaming_from.empty() || report.source.streaming) {
    blocked_ = Duration::zero();
    conflict_at_ = 0;
    return;
  }
  if (report.to_replay > 0) PollWhileReplaying(deadline);
}

}  // namespace mainstay::engine::postgres
