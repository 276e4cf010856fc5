#include "agent/ctl/backup_verbs.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "agent/config/schema.h"
#include "agent/ctl/archive_access.h"
#include "agent/ctl/backup_forecast.h"
#include "agent/ctl/data.h"
#include "agent/ctl/drill_verb.h"
#include "agent/ctl/dump_verbs.h"
#include "agent/ctl/progress.h"
#include "agent/ctl/restore_in_place.h"
#include "agent/ctl/restore_to.h"
#include "agent/ctl/table.h"
#include "lib/backup/postgres/in_place.h"
#include "lib/backup/postgres/make_backup.h"
#include "lib/backup/postgres/recover.h"
#include "lib/backup/restore.h"
#include "lib/backup/restore_plan.h"
#include "lib/backup/retention.h"
#include "lib/backup/verify.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::ctl {
namespace {

// ---- backup ----

absl::StatusOr<backup::MakeBackup::Options> MakeOptions(const BackupFlags& flags, const Archive& archive) {
  backup::MakeBackup::Options out;
  MAINSTAY_ASSIGN_OR_RETURN(
      out.parts.recipients,
      backup::ParseRecipients(archive.config ? archive.config->backup.recipients : flags.recipients));
  out.cluster = archive.cluster;
  out.archive = flags.archive;
  if (!flags.full && archive.config) out.full_interval = archive.config->backup.full_interval;
  if (!flags.full && !flags.full_interval.empty())
    out.full_interval = agent::schema::ParseDurationText(flags.full_interval).value_or(Duration::zero());
  if (!flags.host.empty()) {
    out.server = {flags.host, flags.port, flags.user, flags.password_file};
    out.max_rate = flags.rate;
  } else {
    const agent::PostgresqlConfig& p = archive.config->postgresql;
    out.server = {p.socket_dir, p.port, p.superuser, p.password_file};
    out.max_rate = p.clone_rate_bytes;
  }
  return out;
}

// Of the cluster that writes to the archive `id`: whatever else lies there may be somebody else's.
absl::Status Expire(const Archive& archive, const std::string& id, Duration keep) {
  const int64_t now_ms = UnixMillis();
  MAINSTAY_ASSIGN_OR_RETURN(
      const backup::Catalog all,
      backup::ReadCatalog(archive.store.get(), archive.cluster, BootClock().Now() + kListPatience));
  const backup::Catalog own = backup::HistoryOf(all, id, now_ms - backup::kQuietMs);
  const int64_t keep_ms = std::chrono::duration_cast<std::chrono::milliseconds>(keep).count();
  MAINSTAY_RETURN_IF_ERROR(
      backup::Expire(archive.store.get(), backup::PlanExpiry(own, now_ms - keep_ms), now_ms));
  const std::string system_id = own.archives.empty() ? "" : own.archives.back().info.system_id;
  return backup::ExpireDrills(archive.store.get(), archive.cluster, system_id, now_ms - keep_ms,
                              BootClock().Now() + kListPatience);
}

int Make(const BackupFlags& flags, const Common& common, const Program& program) {
  const auto keep = agent::schema::ParseDurationText(flags.expire);
  if (!flags.expire.empty() && (!keep || *keep < std::chrono::hours(1))) {
    return FailVerb("backup",
                    absl::InvalidArgumentError("--expire must be a duration of at least 1h, such as 720h"),
                    program);
  }
  const absl::StatusOr<Archive> archive = OpenArchive(flags, common, !flags.worker, program);
  if (!archive.ok()) return FailVerb("backup", archive.status(), program);
  flags.worker ? BeWorker() : YieldToDatabase();
  if (flags.worker && flags.host.empty()) {  // the primary's part, after whoever made the backup
    const absl::Status expired = keep ? Expire(*archive, flags.archive, *keep) : absl::OkStatus();
    return expired.ok() ? kExitOk : FailVerb("backup", expired, program);
  }
  const absl::StatusOr<backup::MakeBackup::Options> options = MakeOptions(flags, *archive);
  if (!options.ok()) return FailVerb("backup", options.status(), program);
  backup::MakeBackup make(*options, archive->store.get());
  const OnInterrupt interrupted(
      "\nmainstay backup: interrupted; an unfinished backup is not listed, and its parts expire\n");
  if (!flags.worker && !IsData(common))
    ForecastBackup(*archive, make.DataBytes(), options->max_rate, program);
  Progress progress(program, "backup", flags.worker);
  progress.Doing("waiting for the server's checkpoint");
  const absl::StatusOr<backup::BackupInfo> made =
      make.Run([&](const backup::BackupProgress& now) { progress.Counting(now.doing, now.bytes, now.of); });
  progress.Clear();
  if (!made.ok()) return FailVerb("backup", made.status(), program);
  if (IsData(common)) {
    *program.out << AsData(backup::ToJson(*made), common);
  } else {
    *program.out << made->id << " is complete: " << Bytes(made->bytes()) << ", stored as "
                 << Bytes(made->stored_bytes())
                 << (made->builds_on.empty() ? "" : ", what changed since " + made->builds_on)
                 << "; every second from " << FormatUtcSeconds(made->ended_ms + 999)
                 << " on can be restored\n";
    if (!make.why_full().empty()) *program.out << "It is a full backup: " << make.why_full() << "\n";
  }
  if (flags.expire.empty()) return kExitOk;
  const absl::Status expired = Expire(*archive, made->archive, *keep);
  if (expired.ok()) return kExitOk;
  const absl::Status told(
      expired.code(),
      absl::StrCat("the backup is complete, but not all old ones could be deleted: ", expired.message()));
  return FailVerb("backup", told, program);
}

// ---- backup list ----

absl::StatusOr<backup::Listing> ReadListing(const Archive& archive, const Program& program) {
  Progress progress(program, "backup list");
  progress.Doing("listing the storage");
  store::ObjectStore* const store = archive.store.get();
  const auto until = [] { return BootClock().Now() + kListPatience; };
  backup::Listing out;
  MAINSTAY_ASSIGN_OR_RETURN(out.catalog, backup::ReadCatalog(store, archive.cluster, until()));
  MAINSTAY_ASSIGN_OR_RETURN(out.dumps, backup::ReadDumps(store, archive.cluster, until()));
  MAINSTAY_RETURN_IF_ERROR(backup::RefreshDrills(store, archive.cluster, "", until(), &out.drills));
  return out;
}

int List(const BackupFlags& flags, const Common& common, const Program& program) {
  const absl::StatusOr<Archive> archive = OpenArchive(flags, common, false, program);
  if (!archive.ok()) return FailVerb("backup list", archive.status(), program);
  if (flags.worker) BeWorker();
  const absl::StatusOr<backup::Listing> listing = ReadListing(*archive, program);
  if (!listing.ok()) return FailVerb("backup list", listing.status(), program);
  if (!flags.worker)
    return PrintListing(*listing, archive->cluster, archive->store->Describe(), common, program);
  const absl::StatusOr<std::string> packed = backup::PackListing(*listing);
  if (!packed.ok()) return FailVerb("backup list", packed.status(), program);
  *program.out << *packed;
  return kExitOk;
}

// `name`: where there are several archives.
std::string Restorable(const backup::ArchiveEntry& entry, bool name) {
  std::string out;
  for (const backup::Stretch& stretch : entry.stretches) {
    const int64_t from = entry.backups[stretch.first].ended_ms + 999, to = backup::NewestSecond(stretch);
    if (to < from) {
      absl::StrAppend(&out, "The state of ", FormatUtcSeconds(from), " can be restored");
    } else {
      absl::StrAppend(&out, "Every second from ", FormatUtcSeconds(from), " to ", FormatUtcSeconds(to),
                      " can be restored");
    }
    absl::StrAppend(&out, &stretch == &entry.stretches.back()
                              ? absl::StrCat(" (", Bytes(entry.wal_stored_bytes), " of WAL",
                                             name ? " in " + entry.info.id : "", ").\n")
                              : ".\n");
  }
  if (entry.backups.empty())
    absl::StrAppend(&out, "Archive ", entry.info.id,
                    " has no base backup: nothing of it can be restored yet.\n");
  if (!entry.missing.empty())
    absl::StrAppend(&out, "WAL is missing in archive ", entry.info.id, ": ", entry.missing, ".\n");
  return out;
}

// Where several have written: which archives are whose.
std::string OtherClusters(const backup::Catalog& catalog) {
  const std::vector<size_t> last = backup::LastArchives(catalog);
  if (last.size() < 2 || catalog.archives[last[0]].info.system_id.empty()) return "";
  std::string out =
      absl::StrCat(last.size(), " clusters have written here; name one with its last archive:\n");
  for (const size_t i : last)
    absl::StrAppend(&out, "  ", Printable(backup::DescribeArchive(catalog.archives[i])), "\n");
  return out;
}

}  // namespace

int PrintListing(const backup::Listing& listing, const std::string& cluster, const std::string& where,
                 const Common& common, const Program& program) {
  const backup::Catalog* const catalog = &listing.catalog;
  if (IsData(common)) {
    *program.out << AsData(DumpJson(backup::ListingJson(listing)), common);
    return kExitOk;
  }
  Table table({"BACKUP", "TAKEN", "SIZE", "STORED", "BUILDS ON", "ARCHIVE"}, 5, WidthOf(common));
  std::string ranges;
  for (const backup::ArchiveEntry& entry : catalog->archives) {
    for (const backup::BackupInfo& b : entry.backups)
      table.Add({b.id, FormatUtcSeconds(b.ended_ms), Bytes(b.bytes()), Bytes(b.stored_bytes()), b.builds_on,
                 entry.info.id});
    absl::StrAppend(&ranges, Restorable(entry, catalog->archives.size() > 1));
  }
  absl::StrAppend(&ranges, OtherClusters(*catalog));
  for (const std::string& object : catalog->damaged)
    absl::StrAppend(&ranges, "Damaged, and left out: ", Printable(object), "\n");
  if (catalog->archives.empty() && listing.dumps.empty()) {
    *program.out << "Nothing of " << cluster << " is in " << where << ".\n";
    return kExitOk;
  }
  *program.out << table.ToString(UseColour(program)) << ranges << DrillLine(listing.drills)
               << DumpsTable(listing.dumps, common, program);
  return kExitOk;
}

namespace {

// ---- backup verify, restore ----

// `own`: the data directory of the cluster whose archives alone count; "" : all do.
absl::StatusOr<backup::RestorePlan> Plan(const Archive& archive, int64_t target_ms, const std::string& backup,
                                         const std::string& own = "") {
  const MonoTime until = BootClock().Now() + kListPatience;
  MAINSTAY_ASSIGN_OR_RETURN(backup::Catalog catalog,
                            backup::ReadCatalogOf(archive.store.get(), {archive.cluster, archive.id}, until));
  if (!own.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(catalog, backup::OwnArchives(catalog, own));
  }
  if (!backup.empty()) MAINSTAY_RETURN_IF_ERROR(backup::KeepOnly(backup, &catalog));
  return backup::PlanRestore(archive.store.get(), catalog, target_ms, until);
}

int Verify(const BackupFlags& flags, const Common& common, const Program& program) {
  const absl::StatusOr<Archive> archive = OpenArchive(flags, common, false, program);
  if (!archive.ok()) return FailVerb("backup verify", archive.status(), program);
  const absl::StatusOr<backup::RestorePlan> plan = Plan(*archive, 0, flags.backup);
  if (!plan.ok()) return FailVerb("backup verify", plan.status(), program);
  const OnInterrupt interrupted("\nmainstay backup verify: interrupted, nothing was changed\n");
  ForecastVerify(*plan, program);
  Progress progress(program, "backup verify");
  const absl::Status good = backup::VerifyBackup(
      *plan, archive->store.get(),
      [&](const backup::RestoreProgress& now) { progress.Counting(now.doing, now.stored_bytes, now.of); });
  progress.Clear();
  if (!good.ok()) return FailVerb("backup verify", good, program);
  *program.out << plan->backup.id << " and the WAL after it are intact: " << Bytes(plan->stored_bytes())
               << " read\n";
  return kExitOk;
}

int RunRestore(const BackupFlags& flags, const Common& common, const Program& program) {
  if (flags.forget) return ForgetRestore(flags, program);
  int64_t target_ms = 0;
  if (!flags.time.empty()) {
    const absl::StatusOr<int64_t> time = ReadPastTime(flags.time);
    if (!time.ok()) return FailVerb("restore", time.status(), program);
    target_ms = *time;
  }
  if (flags.in_place ? !flags.to.empty() || target_ms == 0 : flags.to.empty()) {
    return FailVerb(
        "restore",
        absl::InvalidArgumentError("choose a target: --to DIRECTORY makes a new data directory; --in-place "
                                   "--time TIME puts this cluster back to that time"),
        program);
  }
  if (const absl::Status meant = CheckConsent(flags, common, program); !meant.ok())
    return FailVerb("restore", meant, program);
  const absl::StatusOr<Archive> archive =
      OpenArchive(flags, common, flags.in_place && !flags.worker, program);
  if (!archive.ok()) return FailVerb("restore", archive.status(), program);
  if (flags.worker) BeWorker();
  const std::string data_dir = archive->config ? archive->config->postgresql.data_dir : flags.data_dir;
  const absl::StatusOr<backup::RestorePlan> plan =
      Plan(*archive, target_ms, flags.backup, flags.in_place ? data_dir : "");
  if (!plan.ok()) return FailVerb("restore", plan.status(), program);
  if (flags.worker && !flags.dry_run) return PrepareRestore(flags, *plan, archive->store.get(), program);
  backup::DrillLog drills;  // tells how long it may take; without it the backup does
  backup::RefreshDrills(archive->store.get(), archive->cluster, plan->archive.system_id,
                        BootClock().Now() + kListPatience, &drills)
      .IgnoreError();
  ForecastRestore(*plan, drills.good, flags.in_place ? "this cluster" : AbsolutePath(flags.to), program);
  if (flags.dry_run) return kExitOk;
  if (flags.in_place) {
    const absl::StatusOr<int> code =
        RestoreInPlace(*archive->config, *plan, archive->store.get(), common, program);
    return code.ok() ? *code : FailRestore(code.status(), program);
  }
  const absl::Status done = RestoreTo(flags.to, *plan, archive->store.get(), program);
  return done.ok() ? kExitOk : FailRestore(done, program);
}

}  // namespace

absl::StatusOr<int64_t> ReadPastTime(const std::string& text) {
  if (const std::optional<int64_t> time = ParseUtc(text)) return *time;
  return absl::InvalidArgumentError(
      absl::StrCat("--time ", text, " must be a date and time with a zone; write '2026-12-23 14:03:00Z'"));
}

void AddBackupVerbs(CLI::App* root, BackupFlags* f, Common* common, std::string* verb) {
  CLI::App* backup = root->add_subcommand("backup", "PostgreSQL: make a base backup now, from this member");
  AddStorage(backup, f, common);
  AddFormat(backup, common);
  backup->add_option("--expire", f->expire,
                     "then delete backups and WAL not needed to restore this far back, such as 720h");
  AddWorker(backup, f);
  backup->add_flag("--full", f->full,
                   "copy everything, not only what changed since the last one (PostgreSQL 17 and later)");
  backup->add_option("--archive", f->archive)->group("");
  backup->add_option("--full-interval", f->full_interval)->group("");
  backup->add_option("--rate", f->rate)->group("");
  backup->require_subcommand(0, 1);
  backup->callback([backup, verb] {
    if (backup->get_subcommands().empty()) *verb = "backup";
  });
  AddDumpVerbs(backup, f, common, verb);
  AddDrillVerb(backup, f, common, verb);
  CLI::App* list =
      backup->add_subcommand("list", "list base backups, dumps and the time ranges that can be restored");
  AddStorage(list, f, common);
  AddFormat(list, common);
  AddWorker(list, f);
  list->callback([verb] { *verb = "backup list"; });
  CLI::App* verify =
      backup->add_subcommand("verify", "read a base backup and all WAL after it, and compare checksums");
  AddStorage(verify, f, common);
  AddIdentity(verify, f);
  verify->add_option("backup", f->backup, "its id (default: the newest)");
  verify->callback([verb] { *verb = "backup verify"; });
  CLI::App* restore = root->add_subcommand("restore", "PostgreSQL: restore the data to a point in time");
  AddStorage(restore, f, common);
  AddIdentity(restore, f);
  restore->add_option("--time", f->time, "such as '2026-12-23 14:03:00Z'; the newest state by default");
  restore->add_option("--to", f->to, "the directory to make; existing files are never overwritten");
  restore->add_flag("--in-place", f->in_place,
                    "put this cluster back to --time; the cluster stays online until the data are swapped. "
                    "Run it beside the primary, or with --coordinator");
  restore->add_flag("-y,--yes", common->yes, "do not ask for confirmation");
  restore->add_flag("--dry-run", f->dry_run, "show what would be done, do nothing");
  AddRestoreWorker(restore, f);
  restore->callback([verb] { *verb = "restore"; });
}

bool IsBackupVerb(const std::string& verb) {
  for (const char* ours :
       {"backup", "backup drill", "backup dump", "backup fetch", "backup list", "backup verify", "restore"})
    if (verb == ours) return true;
  return false;
}

int RunBackupVerb(const std::string& verb, const BackupFlags& flags, const Common& common,
                  const Program& program) {
  if (verb == "backup") return Make(flags, common, program);
  if (verb == "backup drill") return RunDrill(flags, common, program);
  if (verb == "backup dump") return RunDump(flags, common, program);
  if (verb == "backup fetch") return RunFetch(flags, common, program);
  if (verb == "backup list") return List(flags, common, program);
  if (verb == "backup verify") return Verify(flags, common, program);
  return RunRestore(flags, common, program);
}

}  // namespace mainstay::ctl
