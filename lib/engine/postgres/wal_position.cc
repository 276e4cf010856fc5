#include "lib/engine/postgres/wal_position.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/log_match.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_end.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::engine::postgres {
namespace {

constexpr char kPosition[] =
    "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.pg_last_wal_receive_lsn(), "
    "pg_catalog.pg_last_wal_replay_lsn(),"
    " (SELECT received_tli FROM pg_catalog.pg_stat_wal_receiver),"
    " (SELECT timeline_id FROM pg_catalog.pg_control_checkpoint()),"
    " (SELECT min_recovery_end_timeline FROM pg_catalog.pg_control_recovery())";

}  // namespace

WalPosition::WalPosition(const Instance& instance, ControlSession& control)
    : dir_(instance.dir), canceller_(instance.canceller), binaries_(instance.binaries), control_(control) {}

// Read once per start: without a walreceiver the WAL does not grow.
absl::StatusOr<WalEnd> WalPosition::EndOnDisk(uint64_t replayed, MonoTime deadline) {
  if (wal_end_.has_value()) return *wal_end_;
  absl::StatusOr<WalEnd> end =
      FindWalEnd(dir_.In("pg_wal"), replayed, [&] { return canceller_.Sleep(Duration(0), deadline); });
  if (absl::IsCancelled(end.status())) return end;
  if (!end.ok()) {
    absl::Status later = absl::UnavailableError(
        absl::StrCat("still in recovery; the end of WAL is not known yet: ", end.status().message()));
    later.SetPayload(kToReplay, absl::Cord("1"));  // the amount is unknown; retry soon anyway
    return later;
  }
  wal_end_ = *end;
  return end;
}

// The server requests a stream only after replaying all WAL on disk. From then on the WAL ends at the receive
// position, or at the replay position if streaming restarted earlier (at the start of a segment or timeline).
// Before that request nothing is received, and the replay position may be short of the end.
absl::StatusOr<Position> WalPosition::OfStandby(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kPosition, {}, deadline));
  Position out;
  out.in_recovery = rows.truth(0, 0);
  const uint64_t replayed = rows.lsn(0, 2);
  out.offset = std::max(rows.lsn(0, 1), replayed);
  out.timeline = static_cast<uint32_t>(
      std::max({rows.number(0, 3), rows.number(0, 4), rows.number(0, 5), int64_t{last_timeline_}}));
  if (out.in_recovery && rows.null(0, 1)) {
    MAINSTAY_ASSIGN_OR_RETURN(const WalEnd end, EndOnDisk(replayed, deadline));
    out.offset = std::max(out.offset, end.offset);
    out.timeline = std::max(out.timeline, end.timeline);
  }
  out.to_replay = out.offset - replayed;
  return out;
}

// The replication protocol splits a record between messages, but only at a page boundary.
absl::StatusOr<Position> WalPosition::OfDetachedStandby(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(
      CompleteFirstSegments(dir_.In("pg_wal")));  // a promotion reads its last record again
  MAINSTAY_ASSIGN_OR_RETURN(Position at, OfStandby(deadline));
  constexpr uint64_t kSmallestPage = 1024;
  if (!at.in_recovery || at.to_replay == 0 || at.offset % kSmallestPage != 0) return at;
  const uint64_t replayed = at.offset - at.to_replay;
  MAINSTAY_ASSIGN_OR_RETURN(const WalEnd end, FindWalEnd(dir_.In("pg_wal"), replayed, [&] {
                              return canceller_.Sleep(Duration(0), deadline);
                            }));
  at.offset = end.offset;
  at.to_replay = end.offset - replayed;
  return at;
}

absl::StatusOr<Position> WalPosition::OfPrimary(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                            control_.Sql("SELECT pg_catalog.pg_current_wal_flush_lsn(), "
                                         "pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn())",
                                         {}, deadline));
  Position out;
  out.offset = rows.lsn(0, 0);
  out.timeline = TimelineOfWalFile(rows.text(0, 1)).value_or(0);
  if (out.offset == 0 || out.timeline == 0)
    return absl::InternalError("the primary does not report its position");
  return out;
}

// Valid only while the server receives no WAL.
absl::StatusOr<Position> WalPosition::OnDisk(const ControlData& control, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const WalEnd end, FindWalEnd(dir_.In("pg_wal"), control.redo, [&] {
                              return canceller_.Sleep(Duration(0), deadline);
                            }));
  return Position{end.offset, end.timeline, true, end.offset - control.redo};
}

// The newest timeline that has a file for the last byte before `offset`. pg_control may lag behind the
// stream.
absl::StatusOr<uint32_t> WalPosition::TimelineAt(uint64_t offset, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CompleteFirstSegments(dir_.In("pg_wal")));
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows rows,
      control_.Sql(
          "SELECT setting FROM pg_catalog.pg_settings WHERE name OPERATOR(pg_catalog.=) 'wal_segment_size'",
          {}, deadline));
  const uint64_t segment = static_cast<uint64_t>(std::max<int64_t>(rows.number(0, 0), 1 << 20));
  const std::string name = WalFileName(0, offset == 0 ? 0 : offset - 1, segment);
  const uint32_t best = NewestTimeline(dir_.In("pg_wal"), absl::string_view(name).substr(8));
  if (best == 0)
    return absl::NotFoundError(
        absl::StrCat("no local WAL file contains the end position ", FormatLsn(offset)));
  return best;
}

absl::StatusOr<LogEnd> WalPosition::EndOfStopped(MonoTime deadline) {
  LogEnd end;
  end.offset = last_offset_;
  end.timeline = last_timeline_;
  if (dir_.Empty()) return LogEnd{};
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  if (control.clean_primary()) {
    end.offset = control.CleanEnd();
    end.timeline = control.timeline;
    end.complete = true;
    last_offset_ = end.offset;
    last_timeline_ = end.timeline;
  }
  return end;
}

}  // namespace mainstay::engine::postgres
