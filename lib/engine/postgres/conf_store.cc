#include "lib/engine/postgres/conf_store.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/write_if_changed.h"
#include "lib/engine/postgres/conf/standby_minimums.h"
#include "lib/engine/postgres/datadir/own_conf.h"
#include "lib/engine/postgres/datadir/slot_plan.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/sql/quoting.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {
namespace {

constexpr Duration kSummaryCheckInterval = std::chrono::seconds(15);
constexpr Duration kSummarizeAgain = std::chrono::hours(6);
// Base backups and pg_rewind skip names with this prefix.
constexpr char kStagedConfName[] = "pgsql_tmp.mainstay.conf";

// SummaryFacts. Names of functions and operators resolve in pg_catalog: the sessions pin search_path.
constexpr char kSummaryFacts[] =
    "SELECT CASE WHEN current_setting('summarize_wal')::bool THEN pg_wal_lsn_diff(summarized_lsn, "
    "'0/0')::int8"
    " ELSE 0 END, pg_wal_lsn_diff(pending_lsn, '0/0')::int8, pg_wal_lsn_diff(redo_lsn, '0/0')::int8,"
    " pg_wal_lsn_diff(COALESCE(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_receive_lsn()"
    " ELSE pg_current_wal_flush_lsn() END, '0/0'), '0/0')::int8"
    " FROM pg_get_wal_summarizer_state(), pg_control_checkpoint()";

absl::StatusOr<std::string> ReadOrEmpty(const std::string& path) {
  auto text = ReadMountedFile(path, kMaxConfBytes);
  if (absl::IsNotFound(text.status())) return std::string();
  return text;
}

// For a file of the user. A link is not replaced: the copy could show the server what only the agent may read.
absl::Status EditOwnFile(const std::string& path, const std::string& before, const std::string& after) {
  if (before == after) return absl::OkStatus();
  if (std::error_code error; std::filesystem::is_symlink(path, error)) {
    return absl::FailedPreconditionError(absl::StrCat(
        path, " is a symbolic link, and Mainstay must edit it; replace the link by the file itself"));
  }
  return AtomicWriteFile(path, after, {.mode = 0600});
}

}  // namespace

RoleState StandbyRole(election::Epoch epoch) {
  RoleState role;
  role.epoch = epoch;
  // If anything but the election promotes this database, it acknowledges no writes.
  role.sync = BarrierValue({});
  return role;
}

ConfStore::ConfStore(const Instance& instance, const SettingsGuard& guard, ControlSession& control)
    : options_(instance.options),
      os_user_(instance.os_user),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      guard_(guard),
      control_(control),
      certificate_(instance.options) {}

void ConfStore::LoadRole() {
  if (role_known_) return;
  const auto text = ReadFile(dir_.In(kConfName), kMaxConfBytes);
  const auto role = text.ok() ? ParseRole(*text) : absl::StatusOr<RoleState>(text.status());
  if (role.ok()) {
    role_ = *role;
    role_known_ = true;
  } else {
    role_ = StandbyRole(0);
  }
}

Settings ConfStore::ServerSettings(const std::string& dir) {
  Settings out = guard_.Active();
  AddOwnSettings(dir, &out.parameters);
  if (RaisesWalLevelForSlots(binaries_.ConfMajor())) return out;
  // A server with logical slots does not start below wal_level = logical. It can have them without that being
  // configured: after ALTER SYSTEM on the primary, the standbys get copies of its slots.
  const std::vector<SlotFile> slots = SlotsOnDisk(dir);
  if (std::none_of(slots.begin(), slots.end(), [](const SlotFile& s) { return s.logical; })) return out;
  for (auto it = out.parameters.begin(); it != out.parameters.end();)
    it = absl::EqualsIgnoreCase(it->first, "wal_level") ? out.parameters.erase(it) : std::next(it);
  out.parameters["wal_level"] = "logical";
  return out;
}

absl::Status ConfStore::WriteOwnFile(const std::string& dir, const char* name, const std::string& text) {
  const std::string path = absl::StrCat(dir, "/", name);
  written_.erase(path);
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(path, text));
  if (dir == dir_.path()) written_[path] = Fnv1a64(text);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ConfStore::EditedFiles() const {
  std::vector<std::string> out;
  for (const auto& [path, hash] : written_) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadOrEmpty(path));
    if (Fnv1a64(text) != hash) out.push_back(path);
  }
  return out;
}

absl::StatusOr<std::string> ConfStore::RoleText(const std::string& dir, const RoleState& role,
                                                bool* certified) {
  Settings settings = ServerSettings(dir);
  *certified = certificate_.AddTo(dir, &settings);
  // Around an upgrade, new data beside the present ones may have another version.
  const int major = DataDir(dir, options_.member).Major().value_or(binaries_.ConfMajor());
  return BuildConf({&options_, &settings, major, &minimums_, summarize_, members_}, role);
}

absl::Status ConfStore::WriteRole(const std::string& dir, const RoleState& role) {
  bool certified = false;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, RoleText(dir, role, &certified));
  MAINSTAY_RETURN_IF_ERROR(WriteOwnFile(dir, kConfName, text));
  return certified || dir != dir_.path() ? absl::OkStatus() : certificate_.RemoveCopy();
}

absl::Status ConfStore::KeepCertificate(MonoTime deadline) {
  Settings settings = guard_.Active();
  if (!role_known_ || !(options_.tls.offered() || settings.parameters.contains("ssl_cert_file")))
    return absl::OkStatus();
  if (certificate_.NeedsLibrary()) {
    MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql("SHOW ssl_library", {}, deadline));
    certificate_.SetLibrary(rows.text(0, 0));
  }
  const bool certified = certificate_.AddTo(dir_.path(), &settings);
  if (certificate_loaded_ == certified) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(WriteRole(dir_.path(), role_));
  MAINSTAY_RETURN_IF_ERROR(Reload(deadline));
  certificate_loaded_ = certified;
  return absl::OkStatus();
}

absl::Status ConfStore::ShowMembers(const std::string& members, MonoTime deadline) {
  if (!role_known_ || (members == members_ && members_loaded_)) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(QuoteConf(members).status());  // or no role could be written any more
  members_ = members;
  members_loaded_ = false;
  MAINSTAY_RETURN_IF_ERROR(WriteRole(dir_.path(), role_));
  MAINSTAY_RETURN_IF_ERROR(Reload(deadline));
  members_loaded_ = true;
  return absl::OkStatus();
}

absl::Status ConfStore::WriteAccess(const std::string& dir) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string hba, BuildHba(options_, guard_.Active(), os_user_, installer_));
  MAINSTAY_RETURN_IF_ERROR(WriteOwnFile(dir, "pg_hba.conf", hba));
  return WriteIfChanged(dir + "/pg_ident.conf", BuildIdent(options_, os_user_, installer_));
}

absl::Status ConfStore::AdmitInstaller(std::string role) {
  installer_ = std::move(role);
  return WriteAccess(dir_.path());
}

absl::Status ConfStore::WriteFiles(const std::string& dir, const RoleState& role) {
  MAINSTAY_RETURN_IF_ERROR(WriteAccess(dir));
  MAINSTAY_RETURN_IF_ERROR(WriteRole(dir, role));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, ReadOrEmpty(dir + "/postgresql.conf"));
  const std::string readable = WithoutMissingIncludes(conf, dir);
  if (readable != conf)
    Log(LogLevel::kWarn, "postgres", "removed an include of a missing file from postgresql.conf",
        {{"directory", dir}});
  MAINSTAY_RETURN_IF_ERROR(
      EditOwnFile(dir + "/postgresql.conf", conf, WithInclude(WithoutLeftovers(readable))));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string by_sql, ReadOrEmpty(dir + "/postgresql.auto.conf"));
  const std::string kept = WithoutProtected(by_sql);
  if (!by_sql.empty() && kept != by_sql) {
    Log(LogLevel::kWarn, "postgres",
        "ALTER SYSTEM set parameters that Mainstay manages: removed from postgresql.auto.conf");
    MAINSTAY_RETURN_IF_ERROR(EditOwnFile(dir + "/postgresql.auto.conf", by_sql, kept));
  }
  if (role.primary && !role.recover) return absl::OkStatus();
  const std::string enough = WithoutLowerValues(kept, minimums_);
  if (enough != kept) {
    Log(LogLevel::kWarn, "postgres",
        "ALTER SYSTEM gave this standby lower values than its primary, so it could not start: removed from "
        "postgresql.auto.conf");
    MAINSTAY_RETURN_IF_ERROR(EditOwnFile(dir + "/postgresql.auto.conf", kept, enough));
  }
  return absl::OkStatus();
}

absl::Status ConfStore::SetRole(const RoleState& role) {
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckData());
  role_known_ = false;  // unknown while it is being written
  MAINSTAY_RETURN_IF_ERROR(WriteFiles(dir_.path(), role));
  role_ = role;
  role_known_ = true;
  return absl::OkStatus();
}

absl::Status ConfStore::StageRole(const RoleState& role) {
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckData());
  bool certified = false;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, RoleText(dir_.path(), role, &certified));
  staged_role_ = role;
  staged_hash_ = Fnv1a64(text);
  return AtomicWriteFile(dir_.In(kStagedConfName), text, {.mode = 0600});
}

absl::Status ConfStore::CommitStagedRole() {
  const std::string path = dir_.In(kConfName);
  if (std::rename(dir_.In(kStagedConfName).c_str(), path.c_str()) != 0)
    return ErrnoStatus(errno, "replacing", path);
  written_[path] = staged_hash_;
  role_ = staged_role_;
  role_known_ = true;
  return absl::OkStatus();
}

absl::Status ConfStore::SyncRole() { return SyncDir(dir_.path()); }

absl::Status ConfStore::Reload(MonoTime deadline) {
  const absl::Status asked = control_.Sql("SELECT pg_catalog.pg_reload_conf()", {}, deadline).status();
  if (asked.ok() || absl::IsCancelled(asked)) return asked;
  return shim_.Signal(shim::SignalKind::kReload, std::nullopt, deadline);
}

absl::Status ConfStore::AwaitSetting(const char* name, const std::string& value, MonoTime deadline) {
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                              control_.Sql("SELECT pg_catalog.current_setting($1, true)", {name}, deadline));
    if (rows.text(0, 0) == value) return absl::OkStatus();
    absl::Status slept = canceller_.Sleep(std::chrono::milliseconds(1), deadline);
    if (absl::IsDeadlineExceeded(slept)) {
      return absl::DeadlineExceededError(
          absl::StrCat("the database did not apply ", name, " = '", value, "': it has '", rows.text(0, 0),
                       "'; see ALTER SYSTEM, ALTER ROLE ... SET, and its log"));
    }
    MAINSTAY_RETURN_IF_ERROR(slept);
  }
}

absl::StatusOr<std::string> ConfStore::FindSummaryProblem(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control_.Sql(kSummaryFacts, {}, deadline));
  const auto at = [&rows](int column) { return static_cast<uint64_t>(rows.number(0, column)); };
  return summaries_.Observe({at(0), at(1), at(2), at(3)}, guard_.Active().slot_wal_cap_bytes);
}

bool ConfStore::SetSummarize(bool on, MonoTime deadline) {
  summarize_ = on;
  absl::Status set = SetRole(role_);
  if (set.ok()) set = Reload(deadline);
  board_.Track(problem::kSummarizeUnchanged, set);
  if (set.ok()) {
    summaries_ = {};
  } else {
    summarize_ = !on;
  }
  return set.ok();
}

// Backups work without summaries. While they are off, checkpoints remove the WAL at which the summarizer was
// stuck, and it then begins anew.
void ConfStore::KeepSummaries(const election::DbReport& report, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  if (report.state != election::DbState::kRunning || report.verdict != election::Verdict::kOk ||
      now < next_summaries_ || !HasIncrementalBackups(binaries_.ConfMajor()))
    return;
  next_summaries_ = now + kSummaryCheckInterval;
  const Settings settings = guard_.Active();
  const bool wanted = settings.incremental_for != Duration::zero();
  const bool configured =
      std::any_of(settings.parameters.begin(), settings.parameters.end(),
                  [](const auto& p) { return absl::EqualsIgnoreCase(p.first, "summarize_wal"); });
  if (!summarize_ && ((wanted && !configured && now < summarize_again_) || !SetSummarize(true, deadline)))
    return;
  const absl::StatusOr<std::string> problem =
      wanted ? FindSummaryProblem(deadline) : absl::StatusOr<std::string>(std::string());
  board_.Track(problem::kSummariesUnchecked, problem.status());
  if (!problem.ok()) return;
  if (problem->empty()) return board_.Clear(problem::kWalSummaries);
  const bool off = !configured && SetSummarize(false, deadline);
  const std::string warning =
      absl::StrCat(*problem,
                   off ? ", so summarize_wal is off for 6 hours, and this member's base backups are full ones"
                       : ", and the server keeps all WAL for it",
                   ". The server's log tells why. To do without incremental backups, set "
                   "postgresql.parameters.summarize_wal to off");
  board_.Set(problem::kWalSummaries, warning);
  if (!off) return;
  summarize_again_ = now + kSummarizeAgain;
  Log(LogLevel::kError, "postgres", warning);
}

}  // namespace mainstay::engine::postgres
