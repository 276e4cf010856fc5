#include "lib/engine/postgres/wal_comparer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/log_match.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_end.h"

namespace mainstay::engine::postgres {

WalComparer::WalComparer(const Instance& instance)
    : dir_(instance.dir), canceller_(instance.canceller), binaries_(instance.binaries) {}

// `leader_end` must have been read after `at`.
absl::StatusOr<Ancestry> WalComparer::CompareLogs(Connection* session, const Target& target,
                                                  const PrimaryInfo& facts, uint64_t leader_end,
                                                  const Position& at, MonoTime deadline) {
  LogMatcher logs(session, facts.lineage, dir_.In("pg_wal"), facts.wal_segment);
  Ancestry out = Compare(facts.lineage, leader_end, at.timeline, at.offset);
  if (PositionsFall(facts.lineage, at.timeline)) return out;
  const uint64_t shared = std::min(at.offset, SharedUntil(facts.lineage, leader_end, at.timeline));
  if (shared != 0) {
    MAINSTAY_ASSIGN_OR_RETURN(const LogMatch match, logs.Match(at.timeline, shared, deadline));
    const bool on_current = at.timeline == facts.lineage.current;
    if (match == LogMatch::kSame) {
      if (out.ancestor) return out;
      if (!on_current && !logs.RecordBetween(at.timeline, shared, at.offset)) return Ancestry{true};
      out.rewindable = !on_current;
      out.harmless = out.rewindable && !logs.ClientWritesBetween(at.timeline, shared, at.offset);
      return out;
    }
    if (match == LogMatch::kGone) {
      const bool behind =
          out.ancestor || (!on_current && !logs.RecordBetween(at.timeline, shared, at.offset));
      out.ancestor = false;
      out.log_gone = behind;
      if (behind)
        out.why = absl::StrCat(target.member.name, " no longer has the WAL that this member needs, from ",
                               FormatLsn(at.offset), " on");
      return out;
    }
    out = Ancestry{false, absl::StrCat("timeline ", at.timeline, " here and on ", target.member.name,
                                       " have the same number, but not the same content")};
  }
  out.abandoned = true;
  // pg_rewind also relies on timeline numbers, so it is safe only if both logs match at its divergence point.
  const auto history = at.timeline == 1 ? absl::StatusOr<std::string>("")
                                        : ReadFile(dir_.In(HistoryPath(at.timeline)), kMaxHistoryBytes);
  if (!history.ok()) return out;
  const auto own = ParseHistory(at.timeline, *history);
  if (!own.ok()) return out;
  const uint64_t parted = DivergencePoint(*own, facts.lineage);
  if (parted == 0 || parted >= at.offset) return out;
  MAINSTAY_ASSIGN_OR_RETURN(const LogMatch match, logs.Match(at.timeline, parted, deadline));
  out.rewindable = match == LogMatch::kSame;
  if (out.rewindable) out.beyond = at.offset - parted;
  return out;
}

// Checked before a start: a server that needs a stream to become consistent, and gets none, waits forever.
bool WalComparer::StreamIsGone(Connection* session, const PrimaryInfo& facts, MonoTime deadline) {
  const auto control = binaries_.ReadControlData(deadline);
  if (!control.ok()) return false;
  const auto end =
      FindWalEnd(dir_.In("pg_wal"), control->redo, [&] { return canceller_.Sleep(Duration(0), deadline); });
  if (!end.ok() || end->offset > facts.end) return false;
  LogMatcher logs(session, facts.lineage, dir_.In("pg_wal"), facts.wal_segment);
  const auto match = logs.Match(end->timeline, end->offset, deadline);
  return match.ok() && *match == LogMatch::kGone;
}

}  // namespace mainstay::engine::postgres
