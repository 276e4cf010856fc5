#include "agent/backup/backup_schedule.h"

#include <string.h>

#include <algorithm>
#include <atomic>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/backup/backup_expiry.h"
#include "agent/backup/backup_source.h"
#include "agent/backup/standby_backup.h"
#include "agent/backup/worker_job.h"
#include "agent/backup/worker_process.h"
#include "agent/runtime/base/background_thread.h"
#include "lib/backup/patient_store.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {
namespace {

constexpr Duration kBackupPollInterval = std::chrono::seconds(1);
constexpr Duration kLookInterval = std::chrono::minutes(5);
constexpr Duration kLookIntervalWhileExpiring = std::chrono::seconds(10);  // the range shrinks meanwhile
constexpr Duration kStandbyPatience = std::chrono::minutes(2);             // then back up the primary instead
constexpr Duration kAvoid = std::chrono::hours(24);  // how long to avoid a member that failed

// Replaying CREATE TABLESPACE would write into the live folder, so the members refuse such a restore.
void AddNewTablespaces(const std::vector<engine::postgres::Tablespace>& present,
                       backup::ArchiveSummary* out) {
  for (const engine::postgres::Tablespace& tablespace : present) {
    const auto has_it = [&](const backup::BackupStream& s) { return s.name == absl::StrCat(tablespace.oid); };
    if (out->newest.id.empty() || std::any_of(out->newest.streams.begin(), out->newest.streams.end(), has_it))
      continue;
    out->findings.push_back(absl::StrCat("on the members, the time since CREATE TABLESPACE in ",
                                         tablespace.folder, ", which no base backup has"));
    out->needs_backup = true;
  }
}

}  // namespace

struct BackupSchedule::Shared : BackgroundThread {
  Shared(Config c, std::shared_ptr<rpc::TlsFiles> tls, StatusSource l, Archive a)
      : config(std::move(c)), look(std::move(l)), archive(std::move(a)), standby(std::move(tls)) {}

  void Run() override;
  void Interrupt() override {
    const std::lock_guard<std::mutex> lock(mutex);
    if (store != nullptr) store->Interrupt();
  }
  void RunOnce();
  void TakeConfig();
  void Forget(const std::string& why);  // all that is known of the storage
  void PollCopy();
  bool IsDue() const;
  void Begin(const std::string& archive_id);
  absl::Status StartCopy(const std::string& archive_id);
  void End(const WorkerResult& end);
  void Kill(const std::string& why);
  void Ended(bool ok, const std::string& said);
  void Look(const backup::ArchiveStatus& now);
  absl::Status ReadStorage(const backup::ArchiveStatus& now, BackupStatus* next);
  void SourceEnded(const WorkerResult& end, BackupStatus* next);
  void PublishStatus(const BackupStatus& next) {
    const std::lock_guard<std::mutex> lock(mutex);
    status = next;
  }

  Config config;  // changed by the background thread with `mutex` held
  const StatusSource look;
  const Archive archive;
  // Used only by the background thread.
  bool primary = false;
  std::string known_archive;  // id of the archive being written
  std::optional<backup::ArchiveSurvey> survey;
  std::vector<engine::postgres::Tablespace> tablespaces;
  MonoTime looked_at, next_look;
  MonoTime last_backup_at, retry_at, heal_at, due_since = MonoTime::Never();
  bool healing = false;                         // the running backup was needed before its time
  bool made_one = false;                        // since this member became primary
  int failed = 0;                               // failures in a row; two force a full backup
  BackupSource source;                          // of the running or last backup
  std::map<std::string, MonoTime> bad_sources;  // members that could not be read, and when
  StandbyBackup standby;
  WorkerProcess worker;
  BackupExpiry expiry;
  Backoff again{std::chrono::minutes(1), std::chrono::hours(1)};
  Backoff heal_again{std::chrono::minutes(1), std::chrono::hours(6)};  // a storage may keep losing them
  Backoff look_again{std::chrono::seconds(2), std::chrono::seconds(30)};

  mutable std::mutex mutex;  // guards what follows; `status` is read by the thread without it
  std::unique_ptr<store::ObjectStore> store;
  std::optional<Config> next_config;
  bool interrupted = false;  // `store` was, for `next_config`
  BackupStatus status;
  BackupRun run;
  std::atomic<bool> requested = false, cancelled = false;
};

absl::Status BackupSchedule::Shared::ReadStorage(const backup::ArchiveStatus& now, BackupStatus* next) {
  if (store == nullptr) {
    MAINSTAY_ASSIGN_OR_RETURN(
        auto opened,
        store::OpenObjectStore({config.backup.url, config.backup.credentials, config.backup.ca}));
    const std::lock_guard<std::mutex> lock(mutex);
    store = backup::WithTimeForEachRequest(std::move(opened));
  }
  if (!survey) survey.emplace(store.get(), config.cluster);
  const auto keep = std::chrono::duration_cast<std::chrono::milliseconds>(config.backup.keep);
  MAINSTAY_ASSIGN_OR_RETURN(const auto recipients, backup::ParseRecipients(config.backup.recipients));
  const absl::Status looked =
      survey->Look(now, backup::KeyFingerprints(recipients), UnixMillis() - keep.count());
  next->archive = survey->summary();
  AddNewTablespaces(tablespaces, &next->archive);
  MAINSTAY_RETURN_IF_ERROR(looked);
  if (next->archive.info.system_id.empty()) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(backup::RefreshDrills(store.get(), config.cluster, next->archive.info.system_id,
                                                 backup::kNoDeadlineOfItsOwn, &next->drills));
  MAINSTAY_ASSIGN_OR_RETURN(
      next->other_cluster,
      backup::FindOtherCluster(store.get(), config.cluster, now.archive, backup::kNoDeadlineOfItsOwn));
  return absl::OkStatus();
}

void BackupSchedule::Shared::Look(const backup::ArchiveStatus& now) {
  BackupStatus next = status;
  if (next.look_overdue_at.is_never()) {
    next.look_overdue_at = BootClock().Now() + 3 * kLookInterval;
    PublishStatus(next);
  }
  if (!next.archive.unfinished && next.look_problem.empty()) archive.check_soon();
  const absl::Status read = ReadStorage(now, &next);
  if (absl::IsCancelled(read)) return;
  looked_at = BootClock().Now();
  if (read.ok()) {
    look_again.Reset();
    next_look = next.archive.unfinished ? looked_at : looked_at + kLookInterval;
    next.looked_ms = UnixMillis();
    next.look_overdue_at = looked_at + 3 * kLookInterval;
  } else {
    next_look = looked_at + look_again.NextJitteredDelay();
    if (next.look_problem.empty())
      Log(mainstay::LogLevel::kWarn, "backup", "the backups cannot be checked; the agent will retry",
          {{"error", read}});
  }
  next.look_problem = std::string(read.message());
  if (const std::string& why = next.archive.need.why; !why.empty() && why != status.archive.need.why)
    Log(mainstay::LogLevel::kInfo, "backup", "a base backup is due at once", {{"why", why}});
  const backup::BackupInfo& newest = next.archive.newest;
  if (newest.id != status.archive.newest.id && !newest.id.empty()) {
    const std::chrono::milliseconds age(std::max<int64_t>(0, UnixMillis() - newest.ended_ms));
    last_backup_at = std::max(last_backup_at, looked_at - age);  // after a loss, `heal_at` decides
  }
  if (newest.id > status.archive.newest.id) next.problem.clear();
  PublishStatus(next);
}

absl::Status BackupSchedule::Shared::StartCopy(const std::string& archive_id) {
  // An increment might build on what is lost.
  const bool full = failed > 1 || !status.archive.findings.empty();
  const rpc::BackupJobRequest order{archive_id, full, StorageHash(config)};
  if (!source.host.empty()) {
    const absl::Status asked = standby.Start(source.member, source.agent_address, order);
    if (asked.ok()) return absl::OkStatus();
    Log(mainstay::LogLevel::kWarn, "backup",
        "the standby's agent did not start the backup; reading the standby over the network instead",
        {{"standby", source.member}, {"error", asked}});
  }
  return worker.Start(BaseBackupJob(config, order, source.host, source.port));
}

void BackupSchedule::Shared::Ended(bool ok, const std::string& said) {
  const std::lock_guard<std::mutex> lock(mutex);
  run = {.ended = run.ended + 1, .ok = ok, .said = said};
}

void BackupSchedule::Shared::Begin(const std::string& archive_id) {
  requested = false;
  for (auto bad = bad_sources.begin(); bad != bad_sources.end();)
    bad = BootClock().Now() - bad->second > kAvoid ? bad_sources.erase(bad) : std::next(bad);
  source = ChooseSource(*look(), bad_sources);
  if (status.archive.needs_primary) source = {look()->member, "", 0};
  healing = status.archive.needs_backup;
  if (const absl::Status started = StartCopy(archive_id); !started.ok())
    return End(WorkerResult::Of(false, started.message()));
  Log(mainstay::LogLevel::kInfo, "backup", "a base backup begins",
      {{"archive", archive_id}, {"from", source.member}});
  BackupStatus next = status;
  next.running = true;
  PublishStatus(next);
  const std::lock_guard<std::mutex> lock(mutex);
  run.running = true;
}

// A member with a damaged page fails every time, so the next backup reads another member.
void BackupSchedule::Shared::SourceEnded(const WorkerResult& end, BackupStatus* next) {
  if (!end.ok) {
    bad_sources[source.member] = BootClock().Now();
    next->bad_source = absl::StrCat(source.member, ": ", end.log_text);
    return;
  }
  if (bad_sources.count(source.member) > 0) bad_sources.clear();  // so the storage was at fault
  if (bad_sources.empty()) next->bad_source.clear();
}

void BackupSchedule::Shared::End(const WorkerResult& end) {
  BackupStatus next = status;
  next.running = false;
  SourceEnded(end, &next);
  failed = end.ok ? 0 : failed + 1;
  if (end.ok || config.backup.interval != Duration::zero()) expiry.Soon();
  if (end.ok) {
    again.Reset();
    made_one = true;
    if (!healing) heal_again.Reset();
    last_backup_at = BootClock().Now();
    heal_at = healing ? last_backup_at + heal_again.NextJitteredDelay() : MonoTime();
    next_look = retry_at = MonoTime();
    next.problem.clear();
    Log(mainstay::LogLevel::kInfo, "backup", "a base backup is complete", {{"said", end.log_text}});
  } else {
    retry_at = BootClock().Now() + again.NextJitteredDelay();
    next.problem = end.log_text;
    Log(mainstay::LogLevel::kError, "backup", "a base backup failed; the agent will retry",
        {{"error", next.problem}});
  }
  PublishStatus(next);
  Ended(end.ok, end.text);
}

void BackupSchedule::Shared::Kill(const std::string& why) {
  if (!status.running) return;
  worker.Kill();
  standby.Cancel();
  Ended(false, why);
  BackupStatus next = status;
  next.running = false;
  PublishStatus(next);
}

void BackupSchedule::Shared::Forget(const std::string& why) {
  Kill(why);
  expiry.Stop();
  survey.reset();
  known_archive.clear();
  bad_sources.clear();
  requested = false;
  primary = made_one = false;
  const std::lock_guard<std::mutex> lock(mutex);
  store.reset();
  status = {};
}

void BackupSchedule::Shared::TakeConfig() {
  std::unique_lock<std::mutex> lock(mutex);
  if (!next_config) return;
  const Config before = std::exchange(config, *std::exchange(next_config, std::nullopt));
  const bool reopen = std::exchange(interrupted, false);
  lock.unlock();
  next_look = MonoTime();
  if (reopen) return Forget("the storage's settings changed");
  if (config.backup.keep != before.backup.keep || config.backup.interval != before.backup.interval) {
    if (config.backup.keep > before.backup.keep) expiry.Stop();
    if (config.backup.interval != Duration::zero()) expiry.Soon();
  }
  if (config.backup.recipients != before.backup.recipients) {
    retry_at = heal_at = MonoTime();
    return Kill("backup.recipients changed meanwhile");
  }
  // A standby applies its own rate.
  if (config.postgresql.clone_rate_bytes == before.postgresql.clone_rate_bytes || !worker.running()) return;
  worker.Kill();
  Begin(known_archive);
}

void BackupSchedule::Shared::PollCopy() {
  if (const auto end = standby.running() ? standby.Ended() : worker.Ended()) End(*end);
  if (cancelled.exchange(false) && status.running) {
    Kill("it was cancelled");
    retry_at = BootClock().Now() + again.NextJitteredDelay();
  }
  if (!status.running) return;
  const std::lock_guard<std::mutex> lock(mutex);
  run.doing = standby.running() ? standby.doing() : worker.Progress();
  if (const backup::BackupInfo& last = status.archive.newest; !last.id.empty() && !run.doing.empty()) {
    const auto took = std::chrono::seconds((last.ended_ms - last.started_ms + 999) / 1000);
    absl::StrAppend(&run.doing, "; the last one took ", FormatDuration(took));
  }
}

bool BackupSchedule::Shared::IsDue() const {
  const MonoTime now = BootClock().Now();
  if (config.backup.interval == Duration::zero() || status.archive.info.id != known_archive ||
      status.archive.lost || now < retry_at)
    return false;
  if (status.archive.need.cause == backup::BackupNeed::Cause::kUnknownKeys && !made_one) return true;
  return now >= last_backup_at + config.backup.interval || (status.archive.needs_backup && now >= heal_at);
}

void BackupSchedule::Shared::RunOnce() {
  TakeConfig();
  if (!look()->database.writable || config.backup.url.empty()) {
    requested = false;
    if (primary) Forget("this member is no longer the primary");
    return;
  }
  if (!std::exchange(primary, true) && config.backup.interval != Duration::zero()) expiry.Soon();
  const backup::ArchiveStatus now = archive.status();
  PollCopy();
  if (expiry.Poll(config, now)) next_look = MonoTime();
  if (expiry.running()) next_look = std::min(next_look, looked_at + kLookIntervalWhileExpiring);
  if (status.not_expired != expiry.problem()) {
    const std::lock_guard<std::mutex> lock(mutex);
    status.not_expired = expiry.problem();
  }
  if (!now.active || now.complete_ms == 0) return;
  if (now.archive != known_archive) {
    Kill("a new archive began meanwhile");  // the WAL that the backup waits for will never be archived
    known_archive = now.archive;
    next_look = last_backup_at = retry_at = heal_at = MonoTime();
    heal_again.Reset();
  }
  const auto linked = engine::postgres::LinkedTablespaces(config.postgresql.data_dir);  // else as before
  if (linked.ok() && std::exchange(tablespaces, *linked) != *linked) next_look = heal_at = MonoTime();
  if (BootClock().Now() >= next_look) Look(now);
  if (status.running) return;
  if (requested) return Begin(now.archive);
  if (!IsDue()) {
    due_since = MonoTime::Never();
    return;
  }
  due_since = std::min(due_since, BootClock().Now());
  const auto view = look();
  const bool standby_may_come = view->members.size() > 1 && BootClock().Now() < due_since + kStandbyPatience;
  if (!ChooseSource(*view).host.empty() || !standby_may_come) Begin(now.archive);
}

void BackupSchedule::Shared::Run() {
  while (Pause(kBackupPollInterval)) RunOnce();
  Kill("the agent is shutting down");
  expiry.Stop();
}

BackupSchedule::BackupSchedule(const Config& config, std::shared_ptr<rpc::TlsFiles> tls, StatusSource look,
                               Archive archive)
    : shared_(std::make_shared<Shared>(config, std::move(tls), std::move(look), std::move(archive))) {}
BackupSchedule::~BackupSchedule() { Stop(std::chrono::seconds(1)); }

// Normal priority, because the backup process inherits this thread's.
void BackupSchedule::Start() { BackgroundThread::Start(shared_, "backups", 0); }
bool BackupSchedule::Stop(Duration patience) { return shared_->Stop(patience); }

void BackupSchedule::Configure(const Config& config) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->next_config = config;
  if (!SameStorage(shared_->config.backup, config.backup)) {
    shared_->interrupted = true;
    if (shared_->store != nullptr) shared_->store->Interrupt();
  }
  shared_->Wake();
}

void BackupSchedule::Request() {
  shared_->requested = true;
  shared_->Wake();
}

void BackupSchedule::Cancel() {
  shared_->requested = false;
  shared_->cancelled = true;
  shared_->Wake();
}

BackupRun BackupSchedule::run() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->run;
}

BackupStatus BackupSchedule::status() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->status;
}

}  // namespace mainstay::agent
