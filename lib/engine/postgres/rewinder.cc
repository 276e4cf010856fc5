#include "lib/engine/postgres/rewinder.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/log_match.h"

namespace mainstay::engine::postgres {

using std::chrono::seconds;

namespace {

// Replay begins at the last common checkpoint: "START WAL LOCATION: 0/4000028 (file
// 000000010000000000000004)". pg_rewind has removed that segment if the primary no longer has it.
bool HasLogToReplay(const DataDir& dir) {
  constexpr absl::string_view kFile = "(file ";
  const std::string text = ReadFile(dir.In("backup_label"), 64 * 1024).value_or("");
  const absl::string_view label = text;
  const size_t at = label.find(kFile);
  if (at == absl::string_view::npos || label.size() < at + kFile.size() + 24) return true;
  return NewestTimeline(dir.In("pg_wal"), label.substr(at + kFile.size() + 8, 16)) != 0;
}

}  // namespace

Rewinder::Rewinder(const Instance& instance, ControlSession& control, ConfStore& conf,
                   const PrimaryClient& leader, Postmaster& postmaster, ReplayUnblocker& unblocker)
    : options_(instance.options),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      control_(control),
      conf_(conf),
      leader_(leader),
      postmaster_(postmaster),
      unblocker_(unblocker) {}

// `*touched`: the data may have been changed, so only a clone helps when this failed.
absl::Status Rewinder::RewindOnce(const Target& target, bool* touched, MonoTime deadline) {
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
    // The last line of its output gives the reason.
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
  // pg_rewind copied the primary's files over ours: rewrite identity and role before the data count as
  // usable.
  MAINSTAY_RETURN_IF_ERROR(Touch(dir_.path() + kFreshFile));
  MAINSTAY_RETURN_IF_ERROR(ReplaceSourceConf(target, dir_.path()));
  MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.path(), StandbyRole(target.epoch)));
  MAINSTAY_RETURN_IF_ERROR(dir_.GenerateNonce(dir_.path()).status());
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  return dir_.Set(Marker::kRewinding, false);
}

// pg_rewind takes the end of what was replayed for the end of the data: what was only received would be
// replayed at the next start.
absl::Status Rewinder::AwaitReplayed(MonoTime deadline) {
  board_.SetActivity("replaying what was received");
  absl::Status status = control_.Sql("SELECT pg_catalog.pg_wal_replay_resume()", {}, deadline).status();
  while (status.ok()) {
    const auto rows = control_.Sql(
        "SELECT wait_event FROM pg_catalog.pg_stat_activity WHERE backend_type OPERATOR(pg_catalog.=) "
        "'startup'",
        {}, deadline);
    status = rows.status();
    // The startup process waits for more WAL only when it has replayed all local WAL.
    if (status.ok() && rows->text(0, 0) == "RecoveryRetrieveRetryInterval") break;
    if (status.ok()) status = unblocker_.Poll(deadline);
    if (status.ok()) status = canceller_.Sleep(std::chrono::milliseconds(20), deadline);
  }
  board_.SetActivity("");
  return status;
}

// pg_control shows the end of a crashed primary's WAL once all of it is replayed, but a standby's only after
// it stops. Unavailable: replay is progressing, and the next Follow waits again. DeadlineExceeded: replay is
// stuck.
absl::Status Rewinder::AwaitReplayedOnDisk(uint64_t end, MonoTime deadline) {
  board_.SetActivity("replaying what was received");
  absl::StatusOr<ControlData> control = binaries_.ReadControlData(deadline);
  const uint64_t before = control.ok() ? control->min_recovery : 0;
  absl::Status slept;
  while (slept.ok() && control.ok() && control->min_recovery < end) {
    slept = canceller_.Sleep(seconds(1), deadline);
    board_.NoteProgress();
    control = binaries_.ReadControlData(BootClock().Now() + seconds(5));
  }
  board_.SetActivity("");
  if (absl::IsCancelled(slept)) return slept;
  MAINSTAY_RETURN_IF_ERROR(control.status());
  if (control->min_recovery >= end) return absl::OkStatus();
  if (control->crashed() || control->min_recovery != before)
    return absl::UnavailableError("still replaying the received WAL; the rewind starts afterwards");
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(BootClock().Now() + seconds(30)));
  MAINSTAY_ASSIGN_OR_RETURN(control, binaries_.ReadControlData(BootClock().Now() + seconds(5)));
  if (control->min_recovery >= end) return absl::OkStatus();
  return absl::DeadlineExceededError("WAL replay is stuck");
}

}  // namespace mainstay::engine::postgres
