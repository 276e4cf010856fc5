#include "lib/backup/postgres/server/local_backup.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/session_options.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::backup {
namespace {

constexpr Duration kQueryPatience = std::chrono::minutes(1);
constexpr Duration kAskServerEvery = std::chrono::seconds(2);
constexpr Duration kMaxBurst = std::chrono::milliseconds(100);  // of max_rate, after a pause

constexpr char kAboutFiles[] =
    "SELECT pg_catalog.current_setting('data_directory'), pg_catalog.pg_read_file('postmaster.pid'),"
    " pg_catalog.pg_read_file('/proc/self/mountinfo'), database_block_size, blocks_per_segment,"
    " pg_catalog.current_setting('data_checksums')::bool, system_identifier, pg_catalog.pg_is_in_recovery()"
    " FROM pg_catalog.pg_control_init(), pg_catalog.pg_control_system()";

}  // namespace

absl::StatusOr<engine::postgres::Rows> LocalBackup::Ask(const char* sql, Duration patience) {
  return session_.Query(sql, {}, BootClock().Now() + patience);
}

bool LocalBackup::Open(const ServerLogin& login, int major) {
  if (!absl::StartsWith(login.host, "/") || major > engine::postgres::kNewestMajor) return false;
  engine::postgres::ConnectOptions options = ConnectTo(login, false);
  // Connect as a WAL sender: the session lasts for hours and must not take one of the few connections
  // reserved for superusers.
  options.emplace_back("replication", "database");
  options.emplace_back("options",
                       absl::StrCat(engine::postgres::SessionOptions(major),
                                    engine::postgres::SuperuserOptions(major), " -c statement_timeout=0"));
  files_.major = major;
  if (session_.Connect(options, BootClock().Now() + std::chrono::seconds(10)).ok() && SeesAllFiles())
    return true;
  session_.Close();
  return false;
}

// The server may be in another container, where the same path is another volume.
bool LocalBackup::SeesAllFiles() {
  const auto about = Ask(kAboutFiles, kQueryPatience);
  if (!about.ok()) return false;
  std::error_code error;
  files_.dir = std::filesystem::canonical(about->text(0, 0), error).string();
  if (error) return false;
  files_.segment_pages = static_cast<uint64_t>(about->number(0, 4));
  files_.checksums = about->truth(0, 5);
  system_id_ = static_cast<uint64_t>(about->number(0, 6));
  standby_ = about->truth(0, 7);
  const absl::StatusOr<std::string> pid_file = ReadFile(files_.dir + "/postmaster.pid", kPageBytes);
  return pid_file.ok() && *pid_file == about->view(0, 1) && !HasMountInside(about->view(0, 2), files_.dir) &&
         about->number(0, 3) == kPageBytes && std::filesystem::is_empty(files_.dir + "/pg_tblspc", error);
}

absl::Status LocalBackup::Pace(size_t bytes, uint64_t max_rate) {
  if (canceller_->cancelled()) return absl::CancelledError("cancelled");
  const MonoTime now = BootClock().Now();
  if (max_rate != 0) {
    ahead_ = std::max<Duration>(ahead_ - (now - paced_at_), -kMaxBurst) +
             std::chrono::nanoseconds(bytes * 1'000'000'000 / max_rate);
    paced_at_ = now;
    if (ahead_ > Duration::zero()) MAINSTAY_RETURN_IF_ERROR(files_.sleep(ahead_));
  }
  if (now < ask_again_) return absl::OkStatus();
  // Detect a shutdown or promotion now; pg_backup_stop would report it only hours later.
  ask_again_ = now + kAskServerEvery;
  MAINSTAY_ASSIGN_OR_RETURN(const auto rows, Ask("SELECT pg_catalog.pg_is_in_recovery()", kQueryPatience));
  return rows.truth(0, 0) == standby_ ? absl::OkStatus()
                                      : absl::AbortedError("this member became the primary meanwhile");
}

// A standby may have followed another primary meanwhile.
absl::StatusOr<std::vector<WalRange>> LocalBackup::NeededWal(const WalRange& whole) {
  MAINSTAY_ASSIGN_OR_RETURN(const auto system, Ask("IDENTIFY_SYSTEM", kQueryPatience));
  const auto timeline = static_cast<uint32_t>(system.number(0, 1));
  if (timeline == whole.timeline) return std::vector<WalRange>{whole};
  MAINSTAY_ASSIGN_OR_RETURN(const auto history,
                            Ask(absl::StrCat("TIMELINE_HISTORY ", timeline).c_str(), kQueryPatience));
  MAINSTAY_ASSIGN_OR_RETURN(const auto lineage, engine::postgres::ParseHistory(timeline, history.view(0, 1)));
  return WalRanges(lineage, whole);
}

absl::StatusOr<BaseBackupEnds> LocalBackup::Run(uint64_t max_rate, BaseBackupReceiver* data,
                                                BaseBackupReceiver* manifest) {
  const bool renamed = engine::postgres::HasBackupStart(files_.major);
  MAINSTAY_ASSIGN_OR_RETURN(const auto started,
                            Ask(renamed ? "SELECT pg_catalog.pg_backup_start('mainstay', true)"
                                        : "SELECT pg_catalog.pg_start_backup('mainstay', true, false)",
                                BaseBackup::kSilence));
  files_.start = started.lsn(0, 0);
  files_.sleep = [this](Duration pause) { return canceller_->Sleep(pause, MonoTime::Never()); };
  paced_at_ = BootClock().Now();
  MAINSTAY_RETURN_IF_ERROR(data->Begin("base", ""));
  MAINSTAY_RETURN_IF_ERROR(manifest->Begin(kManifest, ""));
  ManifestWriter entries([manifest](absl::string_view piece) { return manifest->Data(piece); });
  MAINSTAY_RETURN_IF_ERROR(entries.Begin(files_.major, system_id_));
  DataCopier copier(files_, &entries, [&](absl::string_view piece) {
    MAINSTAY_RETURN_IF_ERROR(Pace(piece.size(), max_rate));
    return data->Data(piece);
  });
  MAINSTAY_RETURN_IF_ERROR(copier.Copy());
  // Only the session that began the backup can end it, which proves that the server ran on these files
  // throughout.
  MAINSTAY_ASSIGN_OR_RETURN(const auto stopped,
                            Ask(renamed ? "SELECT * FROM pg_catalog.pg_backup_stop(false)"
                                        : "SELECT * FROM pg_catalog.pg_stop_backup(false, false)",
                                BaseBackup::kSilence));
  if (!stopped.view(0, 2).empty()) return absl::AbortedError("a tablespace was created as the backup began");
  const WalRange whole{StartTimeline(stopped.view(0, 1)), files_.start, stopped.lsn(0, 0)};
  if (whole.timeline == 0 || whole.start == 0 || whole.end == 0)
    return absl::InternalError("the server did not report the backup's start or end position");
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<WalRange> wal, NeededWal(whole));
  const int version = session_.server_version();
  session_.Close();
  ask_again_ = MonoTime::Never();
  MAINSTAY_RETURN_IF_ERROR(copier.Finish(stopped.view(0, 1)));
  MAINSTAY_RETURN_IF_ERROR(data->End());
  MAINSTAY_RETURN_IF_ERROR(entries.Finish(wal));
  MAINSTAY_RETURN_IF_ERROR(manifest->End());
  return BaseBackupEnds{whole.start, whole.end, whole.timeline, wal.back().timeline, version};
}

}  // namespace mainstay::backup
