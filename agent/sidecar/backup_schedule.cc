#include "agent/sidecar/backup_schedule.h"

#include <string.h>

#include <algorithm>
#include <atomic>
#include <iterator>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/sidecar/background_thread.h"
#include "agent/sidecar/backup_arguments.h"
#include "agent/sidecar/helper_process.h"
#include "agent/sidecar/standby_backup.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/text/conninfo.h"
#include "lib/net/backoff.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {
namespace {

constexpr Duration kBackupPollInterval = std::chrono::seconds(1);
constexpr Duration kStorageRetryDelay = std::chrono::seconds(30);  // when it did not answer
constexpr Duration kStoragePollInterval = std::chrono::minutes(5);
constexpr Duration kStandbyPatience = std::chrono::minutes(2);  // then back up the primary instead
constexpr Duration kAvoid = std::chrono::hours(24);             // how long to avoid a member that failed

}  // namespace

BackupSource ChooseSource(const rpc::StatusView& view, const std::map<std::string, MonoTime>& failed) {
  std::vector<const rpc::ReplicaView*> standbys;
  for (const rpc::ReplicaView& replica : view.database.replicas)
    if (replica.state == "streaming") standbys.push_back(&replica);
  std::stable_sort(standbys.begin(), standbys.end(),
                   [](const auto* a, const auto* b) { return a->replayed > b->replayed; });
  std::vector<BackupSource> sources;
  for (const rpc::ReplicaView* standby : standbys) {
    for (const rpc::MemberView& member : view.members) {
      const auto at = engine::postgres::ParseDatabaseAddress(member.db_address);
      if (member.name == standby->name && at.ok())
        sources.push_back({member.name, at->host, at->port, member.peer_address});
    }
  }
  sources.push_back({view.member, "", 0});
  const auto failed_at = [&failed](const BackupSource& source) {
    const auto it = failed.find(source.member);
    return it == failed.end() ? MonoTime() : it->second;
  };
  return *std::min_element(sources.begin(), sources.end(), [&](const BackupSource& a, const BackupSource& b) {
    return failed_at(a) < failed_at(b);
  });
}

struct BackupSchedule::Shared : BackgroundThread {
  Shared(Config c, std::shared_ptr<rpc::TlsFiles> tls, StatusSource l, Archive a)
      : config(std::move(c)), look(std::move(l)), archive(std::move(a)), standby(std::move(tls)) {}

  void Run() override;
  void Interrupt() override {
    const std::lock_guard<std::mutex> lock(mutex);
    if (store != nullptr) store->Interrupt();
  }
  void RunOnce();
  void Begin(const std::string& archive_id);
  absl::Status StartCopy(const std::string& archive_id);
  void Copied(const HelperProcess::End& end);
  void End(const HelperProcess::End& end, const std::string& not_expired);
  void Kill(const std::string& why);
  void Ended(bool ok, const std::string& said);
  // Learns which backups there are, and when the next one is due.
  absl::Status PollStorage(const std::string& archive_id);
  void SourceEnded(const HelperProcess::End& end, BackupStatus* next);
  void PublishStatus(const BackupStatus& next) {
    const std::lock_guard<std::mutex> lock(mutex);
    status = next;
  }

  const Config config;
  const StatusSource look;
  const Archive archive;
  // Used only by the background thread.
  std::string known_archive;  // id of the archive being written
  MonoTime due, due_since = MonoTime::Never();
  MonoTime next_check;
  bool look_at_all = false;
  int failed = 0;                               // failures in a row; two force a full backup
  BackupSource source;                          // of the running or last backup
  std::map<std::string, MonoTime> bad_sources;  // members that could not be read, and when
  StandbyBackup standby;
  HelperProcess worker, expirer;
  HelperProcess::End copied;  // while the expirer runs
  net::Backoff again{std::chrono::minutes(1), std::chrono::hours(1)};

  mutable std::mutex mutex;  // guards what follows; `status` is read by the thread without it
  std::unique_ptr<store::ObjectStore> store;
  BackupStatus status;
  BackupRun run;
  std::atomic<bool> requested = false, cancelled = false;
};

absl::Status BackupSchedule::Shared::PollStorage(const std::string& archive_id) {
  if (store == nullptr) {
    MAINSTAY_ASSIGN_OR_RETURN(
        auto opened,
        store::OpenObjectStore({config.backup.url, config.backup.credentials, config.backup.ca}));
    const std::lock_guard<std::mutex> lock(mutex);
    store = std::move(opened);
  }
  BackupStatus next = status;
  const bool other = next.archive.info.id != archive_id;
  const std::string newest = next.archive.newest.id;
  const MonoTime deadline = BootClock().Now() + std::chrono::minutes(1);
  MAINSTAY_ASSIGN_OR_RETURN(const auto recipients, backup::ParseRecipients(config.backup.recipients));
  MAINSTAY_RETURN_IF_ERROR(backup::RefreshSummary(store.get(), config.cluster, archive_id, look_at_all,
                                                  deadline, &next.archive,
                                                  backup::KeyFingerprints(recipients)));
  MAINSTAY_RETURN_IF_ERROR(backup::RefreshDrills(store.get(), config.cluster, next.archive.info.system_id,
                                                 deadline, &next.drills));
  MAINSTAY_ASSIGN_OR_RETURN(next.other_cluster,
                            backup::FindOtherCluster(store.get(), config.cluster, archive_id, deadline));
  look_at_all = false;
  if (other || newest != next.archive.newest.id) {
    const Duration age = std::chrono::milliseconds(UnixMillis() - next.archive.newest.ended_ms);
    due = BootClock().Now();
    if (!next.archive.newest.id.empty())
      due = due + std::min(config.backup.interval, config.backup.interval - age);
    next.problem.clear();
  }
  const backup::BackupNeed& need = next.archive.need;
  if (!need.why.empty() && (other || need.cause != status.archive.need.cause)) {
    Log(mainstay::LogLevel::kInfo, "backup", "a base backup is due at once", {{"why", need.why}});
    due = BootClock().Now();
  }
  PublishStatus(next);
  return absl::OkStatus();
}

absl::Status BackupSchedule::Shared::StartCopy(const std::string& archive_id) {
  const rpc::BackupJobRequest order{archive_id, failed > 1, StorageHash(config)};
  if (!source.host.empty()) {
    const absl::Status asked = standby.Start(source.member, source.agent_address, order);
    if (asked.ok()) return absl::OkStatus();
    Log(mainstay::LogLevel::kWarn, "backup",
        "the standby's agent did not start the backup; reading the standby over the network instead",
        {{"standby", source.member}, {"error", asked}});
  }
  return worker.Start(BackupArguments(config, order, source.host, source.port));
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
  if (status.archive.need.cause == backup::BackupNeed::Cause::kOtherKeys) source = {look()->member, "", 0};
  if (const absl::Status started = StartCopy(archive_id); !started.ok()) {
    Ended(false, std::string(started.message()));
    due = BootClock().Now() + again.Next();
    Log(mainstay::LogLevel::kError, "backup", "cannot start the base backup process", {{"error", started}});
    return;
  }
  Log(mainstay::LogLevel::kInfo, "backup", "a base backup begins",
      {{"archive", archive_id}, {"from", source.member}});
  BackupStatus next = status;
  next.running = true;
  PublishStatus(next);
  const std::lock_guard<std::mutex> lock(mutex);
  run.running = true;
}

// A member with a damaged page fails every time, so the next backup reads another member.
void BackupSchedule::Shared::SourceEnded(const HelperProcess::End& end, BackupStatus* next) {
  if (!end.ok) {
    bad_sources[source.member] = BootClock().Now();
    next->bad_source = absl::StrCat(source.member, ": ", end.said);
    return;
  }
  if (bad_sources.count(source.member) > 0) bad_sources.clear();  // so the storage was at fault
  if (bad_sources.empty()) next->bad_source.clear();
}

void BackupSchedule::Shared::Copied(const HelperProcess::End& end) {
  if (!end.ok) return End(end, "");
  copied = end;
  const absl::Status started = expirer.Start(ExpireArguments(config, known_archive));
  if (!started.ok()) End(end, std::string(started.message()));
}

void BackupSchedule::Shared::End(const HelperProcess::End& end, const std::string& not_expired) {
  BackupStatus next = status;
  next.running = false;
  next.not_expired = not_expired;
  if (!not_expired.empty())
    Log(mainstay::LogLevel::kWarn, "backup", "old backups could not be deleted", {{"error", not_expired}});
  SourceEnded(end, &next);
  failed = end.ok ? 0 : failed + 1;
  if (end.ok) {
    again.Reset();
    due = BootClock().Now() + config.backup.interval;
    next_check = MonoTime();
    look_at_all = true;  // older ones were deleted
    next.problem.clear();
    Log(mainstay::LogLevel::kInfo, "backup", "a base backup is complete", {{"said", end.said}});
  } else {
    due = BootClock().Now() + again.Next();
    next.problem = end.said;
    Log(mainstay::LogLevel::kError, "backup", "a base backup failed; the agent will retry",
        {{"error", next.problem}});
  }
  PublishStatus(next);
  Ended(end.ok, end.said);
}

void BackupSchedule::Shared::Kill(const std::string& why) {
  if (!status.running) return;
  worker.Kill();
  expirer.Kill();
  standby.Cancel();
  Ended(false, why);
  BackupStatus next = status;
  next.running = false;
  PublishStatus(next);
}

void BackupSchedule::Shared::RunOnce() {
  if (!look()->database.writable) {
    Kill("this member is no longer the primary");
    if (!known_archive.empty()) PublishStatus({});
    known_archive.clear();
    bad_sources.clear();
    requested = false;
    return;
  }
  const backup::ArchiveStatus now = archive();
  if (const auto end = standby.running() ? standby.Ended() : worker.Ended()) Copied(*end);
  if (const auto end = expirer.Ended()) End(copied, end->ok ? "" : StripCommandPrefix(end->said));
  if (cancelled.exchange(false) && status.running) {
    Kill("it was cancelled");
    due = std::max(due, BootClock().Now() + again.Next());
  }
  if (status.running) {
    const std::lock_guard<std::mutex> lock(mutex);
    run.doing = "deleting old backups";
    if (!expirer.running()) run.doing = standby.running() ? standby.doing() : worker.Doing();
    if (const backup::BackupInfo& last = status.archive.newest; !last.id.empty() && !run.doing.empty()) {
      const auto took = std::chrono::seconds((last.ended_ms - last.started_ms + 999) / 1000);
      absl::StrAppend(&run.doing, "; the last one took ", FormatDuration(took));
    }
  }
  if (!now.active || now.complete_ms == 0) return;
  if (now.archive != known_archive) {
    Kill("a new archive began meanwhile");  // the WAL that the backup waits for will never be archived
    known_archive = now.archive;
    next_check = MonoTime();
  }
  if (BootClock().Now() >= next_check) {
    const bool read = PollStorage(now.archive).ok();  // the archiver reports an unreachable storage
    next_check = BootClock().Now() + (read ? kStoragePollInterval : kStorageRetryDelay);
  }
  if (status.running || now.archive != status.archive.info.id) return;
  if (requested) return Begin(now.archive);
  if (config.backup.interval == Duration::zero()) return;
  if (BootClock().Now() < due) {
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
}

BackupSchedule::BackupSchedule(const Config& config, std::shared_ptr<rpc::TlsFiles> tls, StatusSource look,
                               Archive archive)
    : shared_(std::make_shared<Shared>(config, std::move(tls), std::move(look), std::move(archive))) {}
BackupSchedule::~BackupSchedule() { Stop(std::chrono::seconds(1)); }

// Normal priority, because the backup process inherits this thread's.
void BackupSchedule::Start() { BackgroundThread::Start(shared_, "backups", 0); }
bool BackupSchedule::Stop(Duration patience) { return shared_->Stop(patience); }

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
