#include "agent/backup/verbs/redis_restore.h"

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "agent/backup/verbs/restore_in_place.h"
#include "agent/ctl/confirm.h"
#include "agent/ctl/table.h"
#include "lib/backup/postgres/former_files.h"
#include "lib/base/file.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/info/names.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::ctl {
namespace {

std::string PreparedDir(const std::string& data_dir) {
  return absl::StrCat(data_dir, "/", engine::redis::kRestoredFolder);
}

absl::StatusOr<FileLock> OnlyRestore(absl::StatusOr<FileLock> lock) {
  if (!absl::IsDeadlineExceeded(lock.status())) return lock;
  return absl::FailedPreconditionError("another restore is under way there; wait until it ends");
}

absl::StatusOr<FileLock> ClearPrepared(const std::string& data_dir) {
  MAINSTAY_ASSIGN_OR_RETURN(FileLock lock, OnlyRestore(FileLock::Acquire(
                                               engine::redis::RestoreLockPath(data_dir), BootClock().Now())));
  MAINSTAY_RETURN_IF_ERROR(
      backup::DeleteTree(absl::StrCat(PreparedDir(data_dir), "/", engine::redis::kRestoredNote)));
  MAINSTAY_RETURN_IF_ERROR(backup::DeleteTree(PreparedDir(data_dir)));
  return lock;
}

std::string Span(int64_t ms) { return FormatSeconds(static_cast<double>(std::max<int64_t>(ms, 0)) / 1000); }

}  // namespace

absl::StatusOr<backup::redis::RestorePlan> PlanRedisRestore(const Archive& archive,
                                                            backup::redis::Target target) {
  target.archive = archive.id;
  if (archive.config && archive.config->cluster == archive.cluster &&
      archive.config->backup.url == archive.options.url)
    target.system_id = SystemIdOf(RedisMemberOf(*archive.config)).value_or("");  // its volume may be lost
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::Catalog catalog,
                            backup::redis::ReadCatalog(archive.store.get(), archive.cluster));
  return PlanRestore(archive.store.get(), catalog, target);
}

backup::redis::Restore RestoreWithProgress(const Archive& archive, const backup::redis::RestorePlan& plan,
                                           Progress* progress) {
  return {archive.store.get(), plan, [progress, of = plan.stored_bytes()](uint64_t bytes) {
            progress->SetByteProgress("reading the backup", bytes, of);
          }};
}

absl::Status RedisRestore::Plan(const backup::redis::Target& target) {
  MAINSTAY_ASSIGN_OR_RETURN(plan_, PlanRedisRestore(archive_, target));
  return shift_ ? CheckCanShift(plan_) : absl::OkStatus();
}

absl::Status RedisRestore::PlanInPlace(const RedisMember& member, backup::redis::Target target) {
  if (!archive_.config) {  // a worker, which reads the member's own storage
    MAINSTAY_ASSIGN_OR_RETURN(target.system_id, SystemIdOf(member));
  }
  MAINSTAY_RETURN_IF_ERROR(Plan(target));
  const MonoTime deadline = BootClock().Now() + std::chrono::seconds(10);
  engine::redis::Connection server(nullptr);
  MAINSTAY_RETURN_IF_ERROR(backup::redis::LogIn({member.socket, 0, member.password_file},
                                                engine::redis::kPeerUser, deadline, &server));
  MAINSTAY_ASSIGN_OR_RETURN(const engine::redis::Info info, backup::redis::FetchInfo(&server, deadline));
  return CheckCanLoad(KindOf(info), plan_.writers);
}

void RedisRestore::PrintContents(const backup::redis::StreamCut& cut) const {
  std::ostream& out = *program_.out;
  if (cut.unmarked_until_ms != 0) {
    out << "WARNING: the data are those of "
        << FormatUtcMillis(cut.mark ? cut.mark->time_ms : plan_.snapshot.time_ms)
        << ": no agent noted the time of the next writes. A restore to "
        << FormatUtcMillis(cut.unmarked_until_ms) << " has them.\n";
  }
  const backup::redis::KeyCounts counts = cut.mark ? cut.mark->counts : plan_.snapshot.counts;
  const std::string age = Span(UnixMillis() - plan_.time_ms());
  out << "Keys at that time: " << counts.keys << "; with a lifetime: " << counts.expiring;
  if (counts.mean_ttl_ms > 0) out << ", of about " << Span(counts.mean_ttl_ms) << " on average";
  if (shift_) {
    out << ".\nAll lifetimes are shifted by " << age << ", those of locks and sessions too.\n";
  } else {
    out << ".\nKeys and hash fields that had less than " << age
        << " left have expired, and vanish when the server opens"
        << (CheckCanShift(plan_).ok() ? "; `--expiry shift` keeps them" : "") << ".\n";
  }
}

absl::Status RedisRestore::Describe(const std::string& to, bool dry_run) const {
  std::ostream& out = *program_.out;
  out << "Restoring " << archive_.cluster << " as of " << FormatUtcMillis(plan_.time_ms()) << " into "
      << (to.empty() ? "this cluster" : AbsolutePath(to)) << ": the base backup " << plan_.snapshot.id << " ("
      << Bytes(plan_.snapshot.stream.bytes) << ") and " << Bytes(plan_.stream_bytes()) << " of the stream.\n";
  if (!backup::redis::HasUsableStream(plan_.snapshot.server)) out << rpc::kSnapshotsOnly << ".\n";
  for (const std::string& damage : plan_.damage)
    out << "Damaged, and left out: " << Printable(damage) << "\n";
  if (!plan_.others.empty() && plan_.target_ms == 0) out << Printable(plan_.others) << "\n";
  if (!plan_.lost_in.empty())
    out << "A failover lost writes around that time, and they are left out; `--cluster " << archive_.cluster
        << "/" << plan_.lost_in << "` restores them.\n";
  out << std::flush;
  if (!dry_run) return absl::OkStatus();
  Progress progress(program_, "restore");
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::StreamCut cut,
                            RestoreWithProgress(archive_, plan_, &progress).ReadStream());
  progress.Clear();
  PrintContents(cut);
  return absl::OkStatus();
}

absl::StatusOr<backup::redis::StreamCut> RedisRestore::Write(const std::string& dir, uint64_t reserve) const {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir, 0700));
  std::error_code error;
  const uint64_t needed = plan_.snapshot.stream.bytes + plan_.stream_bytes() + reserve;
  if (const uint64_t free = std::filesystem::space(dir, error).available; !error && free < needed)
    return absl::FailedPreconditionError(absl::StrCat("the restore needs ", Bytes(needed), " in ", dir,
                                                      ", and ", Bytes(free),
                                                      " are free; enlarge the volume"));
  Progress progress(program_, "restore");
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::StreamCut cut,
                            RestoreWithProgress(archive_, plan_, &progress).WriteTo(dir, shift_));
  progress.Clear();
  PrintContents(cut);
  return cut;
}

absl::Status RedisRestore::To(const std::string& dir) const {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir, 0700));
  MAINSTAY_ASSIGN_OR_RETURN(const FileLock lock, OnlyRestore(FileLock::AcquireDir(dir, BootClock().Now())));
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end; it.increment(error)) {
    if (it->path().filename() != backup::redis::kUnfinishedFile && it->path().filename() != "lost+found")
      return absl::FailedPreconditionError(absl::StrCat(
          dir, " is not empty: nothing is restored over data; name another directory, or remove it"));
  }
  if (error) return ErrnoStatus(error.value(), "listing", dir);
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::StreamCut cut, Write(dir, 0));
  constexpr int64_t kUsualDatabases = 16;
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(
      dir + "/redis.conf",
      absl::StrCat(engine::redis::ConfLine("dir", dir), "appendonly yes\nbind 127.0.0.1\ndatabases ",
                   std::max(cut.databases, kUsualDatabases), "\n")));
  const backup::redis::ServerKind& writer = plan_.writers.back();
  *program_.out << "The data are there. Start " << Printable(writer.version.ToString()) << " or later with "
                << dir << "/redis.conf"
                << (writer.modules.empty()
                        ? ""
                        : " and the modules " + Printable(absl::StrJoin(writer.modules, ", ")))
                << "; without its `appendonly yes` a server ignores them.\n";
  return absl::OkStatus();
}

absl::Status RedisRestore::Prepare(const std::string& data_dir, const std::string& request_id) const {
  MAINSTAY_ASSIGN_OR_RETURN(const FileLock lock, ClearPrepared(data_dir));
  // The server must still be able to save.
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::StreamCut cut,
                            Write(PreparedDir(data_dir), plan_.snapshot.stream.bytes));
  return engine::redis::WriteRestoredNote(
      PreparedDir(data_dir), {request_id, plan_.snapshot.system_id, plan_.writers, cut.databases});
}

absl::Status RemovePreparedRedis(const std::string& data_dir) { return ClearPrepared(data_dir).status(); }

absl::StatusOr<int> RunRedisRestore(const Archive& archive, const BackupFlags& flags, int64_t target_ms,
                                    const CommonFlags& common, const Program& program) {
  RedisRestore restore(archive, flags.shifts_expiry(), program);
  const backup::redis::Target target{.time_ms = target_ms, .backup = flags.backup};
  MAINSTAY_RETURN_IF_ERROR(flags.in_place ? restore.PlanInPlace(RedisMemberOf(*archive.config), target)
                                          : restore.Plan(target));
  if (flags.in_place && !flags.dry_run)
    MAINSTAY_RETURN_IF_ERROR(RequirePrimary(*archive.config, common, program));
  MAINSTAY_RETURN_IF_ERROR(restore.Describe(flags.to, flags.dry_run));
  if (flags.dry_run) return kExitOk;
  if (flags.in_place &&
      !Confirmed(RestoreQuestion(restore.time_ms()), archive.config->cluster, common, program))
    return absl::FailedPreconditionError("not confirmed; nothing was done");
  const std::string request_id = "restore-" + RandomHex(8);
  {
    const OnInterrupt unchanged("\nmainstay restore: interrupted, nothing was changed\n",
                                [&] { archive.store->Interrupt(); });
    const absl::Status written = flags.in_place ? restore.Prepare(archive.config->redis.data_dir, request_id)
                                                : restore.To(AbsolutePath(flags.to));
    if (archive.store->interrupted()) return kExitInterrupted;
    MAINSTAY_RETURN_IF_ERROR(written);
  }
  return flags.in_place ? SwapInRestored(*archive.config, restore.time_ms(), request_id, common, program)
                        : kExitOk;
}

}  // namespace mainstay::ctl
