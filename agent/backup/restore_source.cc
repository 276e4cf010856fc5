#include "agent/backup/restore_source.h"

#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "lib/backup/postgres/copy_settings.h"
#include "lib/backup/postgres/former_files.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/backup/postgres/server/libraries.h"
#include "lib/backup/postgres/server/recover.h"
#include "lib/backup/transfer_store.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/common/restore_note.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/wal_volume.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {
namespace {

constexpr Duration kPlanPatience = std::chrono::minutes(5);

// A path beside the data directory for restored tablespaces and for the WAL that recovery reads.
std::string RestoreWorkDir(const std::string& data_dir) { return data_dir + ".restored"; }

void RemoveAll(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) Log(mainstay::LogLevel::kWarn, "backup", "a folder could not be deleted", {{"path", path}});
}

// Where initdb would put pg_wal; "" : into the data directory. As for initdb, it must be empty.
absl::StatusOr<std::string> FreeWalFolder(const Config& config) {
  std::string folder;
  for (absl::string_view option : config.postgresql.initdb) {
    if (absl::ConsumePrefix(&option, "--waldir=")) folder = AbsolutePath(std::string(option));
  }
  if (folder.empty()) return folder;
  const engine::postgres::DataDir data(config.postgresql.data_dir, config.name);
  // Of an interrupted bootstrap, before or after its data were moved into place.
  if (engine::postgres::LinkedWal(data.New()) == folder ||
      (data.Bootstrapping() && engine::postgres::LinkedWal(data.path()) == folder))
    MAINSTAY_RETURN_IF_ERROR(engine::postgres::RemoveWal(folder, BootClock().Now() + kPlanPatience));
  if (!engine::postgres::DataDir(folder, config.name).HasFiles()) return folder;
  return absl::FailedPreconditionError(
      absl::StrCat(folder,
                   " (--waldir in postgresql.initdb) is not empty: move its files away; "
                   "they may have WAL that the archive lacks"));
}

std::string TimeLeft(const backup::RestoreProgress& now, uint64_t kept_bytes, Duration spent) {
  if (now.stored_bytes <= kept_bytes || now.stored_bytes >= now.of) return "";
  const double times =
      static_cast<double>(now.of - now.stored_bytes) / static_cast<double>(now.stored_bytes - kept_bytes);
  return absl::StrCat(", about ", std::chrono::ceil<std::chrono::minutes>(spent * times).count(),
                      " min left");
}

// Keeps what it can of an interrupted bootstrap, and deletes the rest.
absl::Status ResumeOrClear(backup::Restore& restore) {
  restore.MakeResumable();
  if (restore.Resume()) {
    Log(mainstay::LogLevel::kInfo, "backup", "going on where an unfinished restore stopped",
        {{"kept_bytes", restore.kept_bytes()}});
  } else {
    for (const std::string& dir : {restore.dir(), restore.TablespaceDir()})
      MAINSTAY_RETURN_IF_ERROR(backup::DeleteTree(dir));
  }
  return backup::DeleteTree(restore.WalDir());
}

// Another member has restored the cluster. While the resume log exists, no server has used these folders.
void DropUnfinishedRestore(const std::string& data_dir) {
  const std::string beside = RestoreWorkDir(data_dir);
  if (!engine::postgres::Exists(beside + ".resume") || engine::postgres::DataDir(data_dir, "").HasFiles())
    return;
  for (const char* suffix : {".wal", ".tablespaces", ".resume"}) RemoveAll(beside + suffix);
}

// The new cluster's parameters replace those in mainstay.conf, so only the libraries of the other files matter.
absl::StatusOr<std::string> OmitInheritedLibraries(const Config& config, const std::string& dir, int major) {
  std::string conf;
  for (const auto& [name, value] : config.postgresql.parameters)
    if (absl::EqualsIgnoreCase(name, "dynamic_library_path"))
      conf = absl::StrCat(name, " = ", backup::QuoteSetting(value), "\n");
  MAINSTAY_RETURN_IF_ERROR(
      AtomicWriteFile(absl::StrCat(dir, "/", engine::postgres::kConfName), conf, {.mode = 0600}));
  return backup::OmitMissingLibraries(dir, {config.shim_socket, config.postgresql.data_dir, major});
}

std::string DescribeLoss(const backup::RestorePlan& plan) {
  if (plan.lost.empty()) return "";
  return absl::StrCat("It lacks the last writes of ", plan.archive.cluster, ": ", plan.lost,
                      ". If the storage can bring back what is missing, restore again into a new cluster");
}

absl::StatusOr<std::string> RestoreInto(const Config& config, const std::string& dir, int major,
                                        const std::function<bool(std::string)>& say) {
  const RestoreConfig& r = config.restore;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string wal_folder, FreeWalFolder(config));
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<store::ObjectStore> store,
                            backup::OpenForTransfers({r.url, r.credentials, r.ca}, r.identity));
  const MonoTime until = BootClock().Now() + kPlanPatience;
  MAINSTAY_ASSIGN_OR_RETURN(const backup::ArchiveName name, backup::ParseArchiveName(r.cluster));
  MAINSTAY_ASSIGN_OR_RETURN(const backup::Catalog catalog, backup::ReadCatalogOf(store.get(), name, until));
  MAINSTAY_ASSIGN_OR_RETURN(const backup::RestorePlan plan,
                            backup::PlanRestore(store.get(), catalog, r.time_ms, until));
  MAINSTAY_RETURN_IF_ERROR(CheckMajorOfBackup(plan.backup, major));
  Log(mainstay::LogLevel::kInfo, "backup", "bootstrapping from another cluster's backup",
      {{"cluster", r.cluster},
       {"backup", plan.backup.id},
       {"time", FormatUtcMillis(plan.target_ms == 0 ? plan.wal.complete_ms : plan.target_ms)}});
  if (!plan.lost.empty())
    Log(mainstay::LogLevel::kError, "backup", "later writes cannot be restored", {{"why", plan.lost}});
  backup::Restore restore(plan, dir, store.get(), RestoreWorkDir(config.postgresql.data_dir));
  MAINSTAY_RETURN_IF_ERROR(UnpackBackup(plan, &restore, store.get(), wal_folder, say));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string libraries, OmitInheritedLibraries(config, dir, major));
  std::vector<std::string> lacks = {DescribeLoss(plan), restore.Warning(), libraries};
  std::erase(lacks, "");
  MAINSTAY_RETURN_IF_ERROR(engine::WriteRestoreNote(dir, absl::StrJoin(lacks, ". "), UnixMillis()));
  return restore.Settings();
}

}  // namespace

absl::Status CheckMajorOfBackup(const backup::BackupInfo& backup, int major) {
  const int wanted = backup.server_version / 10000;
  if (wanted == major) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the backup ", backup.id, " is of PostgreSQL ", wanted, ", and ", major,
                   " runs here: start with that version (Helm: --set image.tag=", wanted, ")"));
}

absl::Status UnpackBackup(const backup::RestorePlan& plan, backup::Restore* restore,
                          store::ObjectStore* store, const std::string& wal_folder,
                          const std::function<bool(std::string)>& say) {
  MAINSTAY_RETURN_IF_ERROR(ResumeOrClear(*restore));
  const MonoTime begun = BootClock().Now();
  MAINSTAY_RETURN_IF_ERROR(restore->Fetch([&](const backup::RestoreProgress& now) {
    const bool wanted = say(absl::StrCat(now.doing, " of ", plan.archive.cluster, ", ",
                                         now.stored_bytes >> 20, " of ", now.of >> 20, " MB",
                                         TimeLeft(now, restore->kept_bytes(), BootClock().Now() - begun)));
    if (!wanted) store->Interrupt();
  }));
  MAINSTAY_RETURN_IF_ERROR(backup::CheckNewTablespaces(plan, *restore));
  if (const std::string warning = restore->Warning(); !warning.empty())
    Log(mainstay::LogLevel::kError, "backup", "the restored data are not all usable", {{"why", warning}});
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> dropped,
                            backup::DropInheritedSettings(restore->dir()));
  if (!dropped.empty()) {
    Log(mainstay::LogLevel::kWarn, "backup",
        "settings of the cluster that was backed up are turned off; set this cluster's own in "
        "postgresql.parameters",
        {{"parameters", absl::StrJoin(dropped, " ")}});
  }
  // The replay of CREATE TABLESPACE stops the server if the folder is missing, as on a new volume.
  for (const auto& [folder, position] : restore->scan()->tablespaces())
    if (position >= plan.backup.start && !folder.empty()) MAINSTAY_RETURN_IF_ERROR(MakeDirs(folder, 0700));
  if (!wal_folder.empty()) MAINSTAY_RETURN_IF_ERROR(engine::postgres::LinkWal(restore->dir(), wal_folder));
  return absl::OkStatus();
}

void BootstrapFromArchive(const Config& config, engine::postgres::Options* options) {
  options->drop_unfinished_restore = [dir = config.postgresql.data_dir] { DropUnfinishedRestore(dir); };
  if (config.restore.cluster.empty()) return;
  options->restore = [config](const std::string& dir, int major,
                              const std::function<bool(std::string)>& say) {
    return RestoreInto(config, dir, major, say);
  };
  options->restored = [dir = config.postgresql.data_dir] {
    RemoveAll(RestoreWorkDir(dir) + ".wal");
    if (const absl::Status renewed = engine::RenewRestoreNote(dir, UnixMillis()); !renewed.ok())
      Log(mainstay::LogLevel::kWarn, "backup", "the warning of what the restore left out may end early",
          {{"error", renewed}});
  };
}

}  // namespace mainstay::agent
