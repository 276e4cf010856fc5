#include "lib/engine/postgres/upgrade/upgrader.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"
#include "lib/engine/postgres/datadir/wal_volume.h"
#include "lib/engine/postgres/upgrade/limits.h"
#include "lib/engine/postgres/upgrade/tools.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {
namespace {

// Writes stop while the kit is written. With more than this, the standbys clone instead.
constexpr uint64_t kMaxChangedBytesInKit = 256 << 20;

}  // namespace

Upgrader::Upgrader(const Instance& instance, ControlSession& control, ConfStore& conf, WalPosition& wal,
                   PrimaryClient& leader, Postmaster& postmaster, Follower& follower)
    : options_(instance.options),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      control_(control),
      conf_(conf),
      wal_(wal),
      leader_(leader),
      postmaster_(postmaster),
      follower_(follower),
      background_(instance.options, !instance.os_user.empty()) {}

absl::Status Upgrader::GiveUp(MonoTime deadline) {
  if (!Exists(dir_.Upgraded())) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.tool_id != 0 && !state.running()) return absl::UnavailableError("pg_upgrade has not ended yet");
  MAINSTAY_RETURN_IF_ERROR(Remove(dir_.Upgraded() + kUpgradedFile));
  MAINSTAY_RETURN_IF_ERROR(Remove(dir_.path() + kLinkedFile));
  MAINSTAY_RETURN_IF_ERROR(EnableAgain(dir_));
  return RetireFormer(dir_);  // after a swap that was interrupted
}

absl::Status Upgrader::Begin(int major, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(GiveUp(deadline));
  MAINSTAY_RETURN_IF_ERROR(RemoveOtherMajor(dir_, dir_.Upgraded(), deadline));
  MAINSTAY_RETURN_IF_ERROR(RemoveOtherMajor(dir_, dir_.Former(), deadline));
  return CheckTablespacesFree(dir_, major);
}

absl::StatusOr<std::vector<std::string>> Upgrader::RunPgUpgrade(const UpgradeSurvey& survey, int major,
                                                                MonoTime deadline) {
  for (const SlotFile& slot : SlotsOnDisk(dir_.path())) {
    if (slot.logical)
      return absl::FailedPreconditionError(
          absl::StrCat("the logical slot ", slot.name, " would be lost: drop it"));
  }
  UpgradeSurvey others{.slots_on_standbys = survey.slots_on_standbys};
  MAINSTAY_RETURN_IF_ERROR(
      SurveyOtherMembers(options_, background_.Members(), canceller_, deadline, &others));
  if (!others.problems.empty()) return absl::FailedPreconditionError(absl::StrJoin(others.problems, " "));
  MAINSTAY_RETURN_IF_ERROR(Begin(major, deadline));
  MAINSTAY_RETURN_IF_ERROR(InitForUpgrade(&shim_, options_, survey, major, dir_.Upgraded(), "", deadline));
  // PostgreSQL 17.0 to 17.5 do not start for pg_upgrade under a limit. The next start writes this file anew.
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, ReadFile(dir_.In(kConfName), kMaxConfBytes));
  MAINSTAY_RETURN_IF_ERROR(
      AtomicWriteFile(dir_.In(kConfName), conf + "max_slot_wal_keep_size = -1\n", {.mode = 0600}));
  admitted_.reset();
  MAINSTAY_RETURN_IF_ERROR(
      conf_.AdmitInstaller(survey.installer == options_.superuser ? "" : survey.installer));
  const absl::StatusOr<shim::ToolResult> result = shim_.RunTool(
      UpgradeRequest(shim::Tool::kUpgrade, options_, survey, dir_.Upgraded()), nullptr, deadline);
  const absl::Status revoked = conf_.AdmitInstaller("");
  MAINSTAY_RETURN_IF_ERROR(UpgradeFailure(result, dir_.Upgraded()));
  MAINSTAY_RETURN_IF_ERROR(revoked);
  return UpgradeWarnings(absl::StrCat(result->out, "\n\n", result->err), dir_.Upgraded());
}

absl::Status Upgrader::WriteRepairs(int former_version, std::vector<std::string> warnings) {
  for (const std::string& warning : warnings)
    Log(LogLevel::kWarn, "postgres", "pg_upgrade warns", {{"warning", warning}});
  // The status names the objects of this one for as long as each is stale.
  std::erase_if(warnings,
                [](const std::string& w) { return absl::StrContains(w, "a new version of Unicode"); });
  MAINSTAY_ASSIGN_OR_RETURN(const TableFiles files, TableFiles::Read(dir_.Upgraded()));
  Repairs repairs{former_version, files.Numbers(), std::move(warnings)};
  if (Exists(dir_.In(kRepairName))) {  // the last upgrade's are not done yet
    MAINSTAY_ASSIGN_OR_RETURN(const Repairs earlier, LoadRepairs(dir_.path()));
    repairs.former_version = earlier.former_version;
    repairs.warnings.insert(repairs.warnings.end(), earlier.warnings.begin(), earlier.warnings.end());
  }
  return AtomicWriteFile(absl::StrCat(dir_.Upgraded(), "/", kRepairName), FormatRepairs(repairs),
                         {.mode = 0600});
}

// A standby's files equal these as they were at the shutdown checkpoint. The shim keeps triggers and workers from
// writing after that, but a preloaded library still could. So the kit links only files that are seen to be unchanged.
absl::StatusOr<std::string> Upgrader::MakeUpgraded(const ControlData& former, const TableFiles& before,
                                                   int major, MonoTime deadline) {
  const std::optional<UpgradeSurvey> survey = background_.Passed();
  if (!survey) return absl::FailedPreconditionError("the upgrade has not passed a rehearsal");
  const std::string dir = dir_.Upgraded();
  if (options_.keep_last_wal) MAINSTAY_RETURN_IF_ERROR(options_.keep_last_wal(deadline));
  if (before.HasCoarseTimes()) MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::seconds(2), deadline));
  MAINSTAY_ASSIGN_OR_RETURN(std::vector<std::string> warnings, RunPgUpgrade(*survey, major, deadline));
  MAINSTAY_RETURN_IF_ERROR(EnableAgain(dir_));
  MAINSTAY_RETURN_IF_ERROR(RemoveUpgradeOutput(dir, deadline));
  if (!survey->lost_settings.empty()) warnings.insert(warnings.begin(), survey->lost_settings);
  MAINSTAY_RETURN_IF_ERROR(WriteRepairs(survey->version, std::move(warnings)));
  MAINSTAY_ASSIGN_OR_RETURN(const TableFiles after, TableFiles::Read(dir_.path()));
  const std::map<std::string, uint64_t> changed = after.LinkedAndChangedSince(before);
  uint64_t bytes = 0;
  for (const auto& [path, size] : changed) bytes += size;
  if (!changed.empty()) {
    Log(LogLevel::kWarn, "postgres",
        bytes <= kMaxChangedBytesInKit
            ? "something wrote into tables during pg_upgrade: the standbys get those files from the primary"
            : "something wrote into large tables during pg_upgrade: the standbys clone the primary",
        {{"files", changed.size()}, {"first", changed.begin()->first}, {"bytes", bytes}});
  }
  MAINSTAY_ASSIGN_OR_RETURN(std::string id, DataDir(dir, options_.member).SystemId());
  if (bytes <= kMaxChangedBytesInKit) {
    MAINSTAY_RETURN_IF_ERROR(
        WriteKit({former.system_id, id, former.checkpoint, former.CleanEnd()}, dir_.path(), dir, changed));
  }
  MAINSTAY_RETURN_IF_ERROR(Finish(survey->origins, deadline));
  return id;
}

// Makes <data>.mainstay.upgrade this member's, as for a clone.
absl::Status Upgrader::Finish(int64_t origins, MonoTime deadline,
                              const std::function<absl::Status()>& last_check) {
  const std::string dir = dir_.Upgraded();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string wal, options_.wal_dir.empty()
                                                       ? WalFolderForCopy(dir_.path(), deadline)
                                                       : NewWalFolder(options_));
  if (!wal.empty()) MAINSTAY_RETURN_IF_ERROR(LinkWal(dir, wal));
  MAINSTAY_RETURN_IF_ERROR(CarryOwnFiles(dir_.path(), dir, ""));
  MAINSTAY_RETURN_IF_ERROR(KeepOriginLimit(origins, dir));
  MAINSTAY_RETURN_IF_ERROR(dir_.GenerateNonce(dir).status());
  MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir, StandbyRole(0)));
  if (last_check) MAINSTAY_RETURN_IF_ERROR(last_check());
  MAINSTAY_RETURN_IF_ERROR(Touch(dir + kAnalyzeFile));
  // pg_upgrade syncs before the last start of the new server, which runs with fsync = off.
  MAINSTAY_RETURN_IF_ERROR(SyncData(dir));
  MAINSTAY_RETURN_IF_ERROR(Touch(dir + kUpgradedFile));
  return SyncDir(DirName(dir));
}

absl::StatusOr<std::string> Upgrader::Upgrade(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  // Before pg_upgrade, whose start of the former server moves the checkpoint.
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData former, binaries_.ReadControlData(deadline));
  if (!former.clean_primary()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "only a primary that was stopped cleanly can be upgraded; these data are '", former.state, "'"));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const TableFiles before, TableFiles::Read(dir_.path()));
  board_.SetActivity(absl::StrCat("upgrading to PostgreSQL ", state.next_major));
  const Duration limit = background_.LastRehearsal().limit;
  const MonoTime until = std::min(deadline, BootClock().Now() + limit);
  absl::StatusOr<std::string> id = MakeUpgraded(former, before, state.next_major, until);
  board_.SetActivity("");
  const bool late = BootClock().Now() >= until;
  if (late) background_.NoteOverrun();
  if (id.ok() || absl::IsCancelled(id.status())) return id;
  std::string failure(id.status().message());
  if (late) {
    absl::StrAppend(&failure, "; the limit was ", std::chrono::ceil<std::chrono::seconds>(limit).count(),
                    " s, and the next attempt gets twice as long");
  }
  // The WAL of the new version is discarded, so no standby learns what that wrote through the links.
  const absl::StatusOr<TableFiles> after = TableFiles::Read(dir_.path());
  if (const auto changed = after.value_or(before).LinkedAndChangedSince(before); !changed.empty()) {
    absl::StrAppend(
        &failure, "; something wrote into ", changed.begin()->first,
        " meanwhile, so this member may differ from its standbys: switch over, and run `mainstay reinit ",
        options_.member, "`");
  }
  if (!after.ok()) absl::StrAppend(&failure, "; ", after.status().message());
  id = absl::Status(id.status().code(), failure);
  // On a full volume the former version could not open again.
  absl::Status undone = GiveUp(deadline);
  if (undone.ok()) undone = RemoveOtherMajor(dir_, dir_.Upgraded(), deadline);
  if (!undone.ok())
    Log(LogLevel::kWarn, "postgres", "the files of the failed upgrade are still there", {{"error", undone}});
  return id;
}

absl::Status Upgrader::Swap(MonoTime deadline) {
  if (UpgradedId(dir_).empty())
    return absl::FailedPreconditionError(absl::StrCat("there are no upgraded data in ", dir_.Upgraded()));
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopIfRunning(deadline));
  MAINSTAY_RETURN_IF_ERROR(Touch(dir_.path() + kLinkedFile));
  MAINSTAY_RETURN_IF_ERROR(shim_.SwapDataDir(dir_.Upgraded(), deadline).status());
  conf_.ForgetRole();
  wal_.Remember(0, 0);
  next_upkeep_ = MonoTime();
  MAINSTAY_RETURN_IF_ERROR(RetireFormer(dir_));
  return Remove(dir_.path() + kUpgradedFile);
}

void Upgrader::Report(const shim::State& state, election::DbReport* report) {
  if (!state.running() && state.tool_id == 0) {  // the agent or the node may have died during pg_upgrade
    board_.Track(problem::kUpgradeDataDisabled, EnableAgain(dir_));
  }
  if (std::exchange(starts_, state.starts) !=
      state.starts) {  // a restore may have brought stale indexes back
    background_.ForgetStale();
    repairing_ = true;
  }
  if (state.previous_major == 0) return;
  report->programs = {state.previous_major, state.next_major};
  report->major = dir_.Major().value_or(0);
  report->upgraded_id = UpgradedId(dir_);
}

absl::Status Upgrader::RemoveLeftovers(const election::DbReport& report, MonoTime deadline) {
  if (!background_.LastRehearsal().running) MAINSTAY_RETURN_IF_ERROR(RemovePath(dir_.Rehearsal(), deadline));
  // A standby's cloner began to remove it, and does not go on after a promotion.
  if (report.writable) MAINSTAY_RETURN_IF_ERROR(RemovePath(dir_.Removed(), deadline));
  if (report.programs.previous != 0) MAINSTAY_RETURN_IF_ERROR(RetireFormer(dir_));
  // Complete ones wait for the election.
  if (UpgradedId(dir_).empty()) MAINSTAY_RETURN_IF_ERROR(RemoveOtherMajor(dir_, dir_.Upgraded(), deadline));
  MAINSTAY_RETURN_IF_ERROR(RemoveOtherMajor(dir_, dir_.Former(), deadline));
  if (report.programs.previous != 0) return absl::OkStatus();
  if (!report.writable) MAINSTAY_RETURN_IF_ERROR(Remove(dir_.path() + kAnalyzeFile));
  return Remove(dir_.In(kKitName));
}

absl::Status Upgrader::AdmitForRehearsal(MonoTime deadline) {
  const std::string role = background_.RoleToAdmit();
  if (role == admitted_) return absl::OkStatus();
  admitted_.reset();
  MAINSTAY_RETURN_IF_ERROR(conf_.AdmitInstaller(role));
  MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
  admitted_ = role;
  return absl::OkStatus();
}

void Upgrader::Upkeep(const election::DbReport& report, MonoTime deadline) {
  board_.Track(problem::kInstallerRuleFails, AdmitForRehearsal(deadline));
  const MonoTime now = BootClock().Now();
  if (repairing_ || now >= next_upkeep_) {
    repairing_ = Exists(dir_.In(kRepairName));
    UpgradeBackground::Reindexing state;
    if (repairing_) state = background_.Reindex(binaries_.ConfMajor(), report.writable);
    if (!report.writable) state = {};  // the primary warns
    board_.SetAll(problem::kUpgradeRepairs, std::move(state.warnings));
    board_.Track(problem::kUpgradeReindex, state.status);
  }
  if (now < next_upkeep_) return;
  const absl::Status removed =
      RemoveLeftovers(report, std::min(deadline, now + std::chrono::milliseconds(200)));
  if (!absl::IsDeadlineExceeded(removed)) {
    next_upkeep_ = now + std::chrono::seconds(10);
    board_.Track(problem::kUpgradeCleanup, removed);
  }
  const bool analyze = report.writable && Exists(dir_.path() + kAnalyzeFile);
  board_.Track(problem::kUpgradeAnalyze,
               analyze ? background_.Analyze(binaries_.ConfMajor()) : absl::OkStatus());
}

}  // namespace mainstay::engine::postgres
