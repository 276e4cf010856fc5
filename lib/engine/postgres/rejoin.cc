// Data that cannot simply follow: pg_rewind where it finds the place at which they part from the leader's,
// else a clone beside them.
#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/log_match.h"

namespace mainstay::engine::postgres {
namespace {

// Replay begins at the last checkpoint that both logs have: "START WAL LOCATION: 0/4000028 (file
// 000000010000000000000004)". Its file went with the rewind when the leader no longer has it.
bool HasLogToReplay(const DataDir& dir) {
  constexpr absl::string_view kFile = "(file ";
  const std::string text = ReadFile(dir.In("backup_label"), 64 * 1024).value_or("");
  const absl::string_view label = text;
  const size_t at = label.find(kFile);
  if (at == absl::string_view::npos || label.size() < at + kFile.size() + 24) return true;
  return NewestTimeline(dir.In("pg_wal"), label.substr(at + kFile.size() + 8, 16)) != 0;
}

}  // namespace

// `*touched`: the data may have been changed, so only a clone helps when this failed.
absl::Status PostgresEngine::RewindOnce(const Target& target, bool* touched, MonoTime deadline) {
  *touched = false;
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string conninfo,
      leader_.Conninfo(target.member, absl::StrCat("mainstay_rewind_", options_.member)));
  shim::ToolRequest request;
  request.tool = shim::Tool::kRewind;
  request.args = {"-D", dir_.path(), absl::StrCat("--source-server=", conninfo, " dbname=postgres"), "-P",
                  "--no-ensure-shutdown"};
  request.passfile = options_.password_file;
  request.keep_running = true;
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kRewinding, true));
  std::string seen;
  const auto result = shim_.RunTool(
      request,
      [&](int, absl::string_view text) {
        if (seen.size() < 64 * 1024) absl::StrAppend(&seen, text);
      },
      deadline);
  // With -P it says this right before it begins to change the target.
  *touched = !result.ok() || absl::StrContains(seen, "need to copy") || result->end != shim::ToolEnd::kExited;
  if (!result.ok()) return result.status();
  if (!result->ok()) {
    if (!*touched) MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kRewinding, false));
    // Its last line tells why.
    const absl::string_view err = absl::StripAsciiWhitespace(result->err);
    const size_t line = err.rfind('\n');
    return absl::InternalError(
        absl::StrCat("pg_rewind: ", result->Describe(), ": ",
                     Cut(line == absl::string_view::npos ? err : err.substr(line + 1), 300)));
  }
  // Only a rewind writes this file: without it pg_rewind saw no difference and left everything as it was.
  if (!Exists(dir_.In("backup_label"))) {
    MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kRewinding, false));
    return absl::FailedPreconditionError("pg_rewind found nothing to rewind, though the data differ");
  }
  if (!HasLogToReplay(dir_))
    return absl::DataLossError(
        absl::StrCat(target.member.name, " no longer has the log from the last common checkpoint on"));
  // It copied the leader's files over ours: identity and
  // role are written anew before the data count as usable.
  MAINSTAY_RETURN_IF_ERROR(Touch(dir_.In("mainstay.fresh")));
  MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.path(), StandbyRole(target.epoch)));
  MAINSTAY_RETURN_IF_ERROR(dir_.DrawNonce(dir_.path()).status());
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  return dir_.Set(Marker::kRewinding, false);
}

// pg_rewind takes the end of what was replayed for the end of the data: what was only received would be
// replayed at the next start.
absl::Status PostgresEngine::AwaitReplayed(MonoTime deadline) {
  board_.Say("replaying what was received");
  absl::Status status = control_.Sql("SELECT pg_catalog.pg_wal_replay_resume()", {}, deadline).status();
  while (status.ok()) {
    const auto rows = control_.Sql(
        "SELECT wait_event FROM pg_catalog.pg_stat_activity WHERE backend_type OPERATOR(pg_catalog.=) "
        "'startup'",
        {}, deadline);
    status = rows.status();
    // It looks for more only when it has replayed all that is here.
    if (status.ok() && rows->text(0, 0) == "RecoveryRetrieveRetryInterval") break;
    if (status.ok()) status = canceller_.Sleep(std::chrono::milliseconds(20), deadline);
  }
  board_.Say("");
  return status;
}

absl::Status PostgresEngine::Rejoin(Connection* session, const Target& target, LeaderFacts facts,
                                    const Ancestry& ancestry, MonoTime deadline) {
  if (!ancestry.rewindable) return CloneInstead(session, target, facts, ancestry.why, deadline);
  Log(LogLevel::kWarn, "postgres", "these data parted from the leader's: rewinding",
      {{"why", ancestry.why}, {"leader", target.member.name}});
  const absl::Status replayed =
      AwaitReplayed(std::min(deadline, BootClock().Now() + std::chrono::minutes(5)));
  if (absl::IsCancelled(replayed)) return replayed;
  return Rewind(session, target, std::move(facts), deadline);
}

absl::Status PostgresEngine::Rewind(Connection* session, const Target& target, LeaderFacts facts,
                                    MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(
      postmaster_.StopClean(std::min(deadline, BootClock().Now() + std::chrono::seconds(30))));
  MAINSTAY_RETURN_IF_ERROR(leader_.AwaitCheckpoint(
      session, target, &facts, std::min(deadline, BootClock().Now() + std::chrono::minutes(10))));
  MAINSTAY_ASSIGN_OR_RETURN(const bool rewindable, TablespacesCanBeRewound(session, dir_.path(), deadline));
  if (!rewindable) {
    return CloneInstead(session, target, facts, "copies of other members lie in a tablespace's folder",
                        deadline);
  }
  std::string reason;
  // pg_rewind needs a client's place, which may take a while to get.
  const bool full = session->walsender();
  for (int attempt = 1; attempt <= (full ? 20 : 3); ++attempt) {
    board_.Say(absl::StrCat("rewinding to ", target.member.name, ", attempt ", attempt));
    bool touched = false;
    const absl::Status status =
        Told("database.rewind", target, [&] { return RewindOnce(target, &touched, deadline); });
    board_.Say("");
    if (status.ok()) {
      Log(LogLevel::kInfo, "postgres", "rewound", {{"leader", target.member.name}, {"attempt", attempt}});
      MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, deadline));
      return StartAttached(target, deadline);
    }
    if (absl::IsCancelled(status) || absl::IsDeadlineExceeded(status)) return status;
    reason = std::string(status.message());
    if (touched || absl::IsFailedPrecondition(status)) break;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::milliseconds(full ? 1000 : 300), deadline));
  }
  return CloneInstead(session, target, facts, reason, deadline);
}

// The leader is the one that the cluster goes on with, so its
// data count. These stay beside the clone until it streams.
absl::Status PostgresEngine::CloneInstead(Connection* session, Target target, const LeaderFacts& facts,
                                          const std::string& why, MonoTime deadline) {
  const auto later = [&](const std::string& until) {
    board_.SetProblem(
        absl::StrCat("cannot follow ", target.member.name, " (", why, "); cloned anew ", until));
    return absl::UnavailableError(
        absl::StrCat("these data cannot follow ", target.member.name, ": ", why, "; cloned anew ", until));
  };
  const auto left = std::chrono::duration_cast<std::chrono::seconds>(next_clone_ - BootClock().Now());
  if (left.count() > 0)
    return later(absl::StrCat("in ", left.count(), " s, because the last clone did not get to stream"));
  // One member after the other: the first one is back sooner, and the others serve reads meanwhile. Held as
  // long as this session lasts.
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows turn,
      session->Query("SELECT pg_catalog.pg_try_advisory_lock(1835101555, 1668050798)", {}, deadline));
  if (!turn.truth(0, 0)) return later("once another member's clone is complete");
  Log(LogLevel::kWarn, "postgres", "these data cannot follow the leader: cloning anew",
      {{"why", why}, {"leader", target.member.name}});
  target.why = why;
  absl::Status status = Clone(session, target, facts, deadline);
  // One that was not possible, or that was given up for something else, cost nothing.
  if (status.ok() || absl::IsInternal(status))
    next_clone_ = BootClock().Now() + std::chrono::minutes(1) * (1 << std::min(clones_++, 6));
  return status;
}

}  // namespace mainstay::engine::postgres
