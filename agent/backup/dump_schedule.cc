#include "agent/backup/dump_schedule.h"

#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/backup/dump_health.h"
#include "agent/backup/worker_job.h"
#include "agent/backup/worker_process.h"
#include "agent/runtime/base/background_thread.h"
#include "lib/backup/newest_dump.h"
#include "lib/backup/patient_store.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {
namespace {

constexpr Duration kDumpPollInterval = std::chrono::seconds(2);
constexpr Duration kDumpsPollInterval = std::chrono::minutes(5);
constexpr Duration kDumpsRetryDelay = std::chrono::seconds(30);  // when the storage did not answer

}  // namespace

struct DumpSchedule::Shared : BackgroundThread {
  Shared(Config c, StatusSource l) : config(std::move(c)), look(std::move(l)) {}

  void Run() override {
    while (Pause(kDumpPollInterval)) RunOnce();
    worker.Kill();
  }
  void Interrupt() override {
    const std::lock_guard<std::mutex> lock(mutex);
    if (store != nullptr) store->Interrupt();
  }
  void RunOnce();
  void TakeConfig();
  void End(const WorkerResult& end);
  absl::Status PollStorage();
  void PublishStatus(std::shared_ptr<const rpc::DumpView> next) {
    const std::lock_guard<std::mutex> lock(mutex);
    view = std::move(next);
  }

  Config config;  // changed by the background thread with `mutex` held
  const StatusSource look;
  // Used only by the background thread.
  rpc::DumpView known;
  MonoTime next_check, not_before;
  bool read = false;   // the dumps in the storage were listed
  std::string newest;  // the id of the newest dump that was seen
  std::string lost;    // what that dump or a later one lacks; "": nothing
  std::string look_problem;
  WorkerProcess worker;
  Backoff again{std::chrono::minutes(1), std::chrono::hours(1)};

  mutable std::mutex mutex;  // guards what follows
  std::unique_ptr<store::ObjectStore> store;
  std::optional<Config> next_config;
  bool interrupted = false;  // `store` was, for `next_config`
  std::shared_ptr<const rpc::DumpView> view;
};

absl::Status DumpSchedule::Shared::PollStorage() {
  if (store == nullptr) {
    MAINSTAY_ASSIGN_OR_RETURN(
        auto opened,
        store::OpenObjectStore({config.backup.url, config.backup.credentials, config.backup.ca}));
    const std::lock_guard<std::mutex> lock(mutex);
    store = backup::WithTimeForEachRequest(std::move(opened));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const std::string system_id,
                            engine::postgres::DataDir(config.postgresql.data_dir, config.name).SystemId());
  MAINSTAY_ASSIGN_OR_RETURN(const backup::NewestDump found,
                            backup::FindNewestDump(store.get(), config.cluster, system_id, newest));
  lost = found.lost;
  if (lost.empty()) newest = found.id;
  known.newest_ms = found.started_ms;
  read = true;
  return absl::OkStatus();
}

void DumpSchedule::Shared::End(const WorkerResult& end) {
  next_check = MonoTime();
  if (end.ok) {
    if (lost.empty()) again.Reset();
    if (!lost.empty())
      not_before = BootClock().Now() + again.NextJitteredDelay();  // the storage may keep losing them
    known.problem.clear();
    Log(mainstay::LogLevel::kInfo, "backup", "a logical dump is complete", {{"said", end.log_text}});
    return;
  }
  not_before = BootClock().Now() + again.NextJitteredDelay();
  known.problem = end.log_text;
  Log(mainstay::LogLevel::kError, "backup", "a logical dump failed; the agent will retry",
      {{"error", end.log_text}});
}

void DumpSchedule::Shared::TakeConfig() {
  std::unique_lock<std::mutex> lock(mutex);
  if (!next_config) return;
  const bool other_keys = next_config->backup.recipients != config.backup.recipients;
  config = *std::exchange(next_config, std::nullopt);
  const bool reopen = std::exchange(interrupted, false);
  if (reopen) store.reset();
  lock.unlock();
  next_check = MonoTime();
  if (reopen || other_keys) worker.Kill();
  if (!reopen) return;
  known = {};
  read = false;
  newest.clear();
  lost.clear();
  not_before = MonoTime();
}

void DumpSchedule::Shared::RunOnce() {
  TakeConfig();
  const auto now = look();
  const bool wanted = !config.backup.url.empty() && config.backup.dump_interval != Duration::zero();
  const bool here = wanted && MakesDumps(*now);
  if (!here) {
    worker.Kill();
    known.problem.clear();  // another member's turn
  }
  if (!wanted || (!here && !now->database.writable)) {
    next_check = MonoTime();
    newest.clear();  // it may expire meanwhile
    known.since_ms = 0;
    return PublishStatus(nullptr);
  }
  if (known.since_ms == 0) known.since_ms = UnixMillis();
  known.interval = config.backup.dump_interval;
  if (const auto end = worker.Ended()) End(*end);
  if (BootClock().Now() >= next_check) {
    const absl::Status looked = PollStorage();
    if (absl::IsCancelled(looked)) return;
    look_problem = std::string(looked.message());
    next_check = BootClock().Now() + (looked.ok() && lost.empty() ? kDumpsPollInterval : kDumpsRetryDelay);
  }
  auto next = std::make_shared<rpc::DumpView>(known);
  if (next->problem.empty() && !(look_problem.empty() && lost.empty()))
    next->problem = absl::StrCat(kDumpUnseen, look_problem.empty() ? lost : look_problem);
  PublishStatus(std::move(next));
  const Duration age = std::chrono::milliseconds(UnixMillis() - known.newest_ms);
  // After a failed look, the last dump of this agent may not have been seen yet.
  if (!here || !read || !look_problem.empty() || worker.running() || BootClock().Now() < not_before) return;
  if (age < known.interval && lost.empty()) return;
  const absl::Status started = worker.Start(DumpJob(config));
  if (!started.ok()) End(WorkerResult::Of(false, started.message()));
}

DumpSchedule::DumpSchedule(const Config& config, StatusSource look)
    : shared_(std::make_shared<Shared>(config, std::move(look))) {}
DumpSchedule::~DumpSchedule() { Stop(std::chrono::seconds(1)); }

void DumpSchedule::Start() { BackgroundThread::Start(shared_, "dumps", 0); }
bool DumpSchedule::Stop(Duration patience) { return shared_->Stop(patience); }

void DumpSchedule::Configure(const Config& config) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->next_config = config;
  if (!SameStorage(shared_->config.backup, config.backup)) {
    shared_->interrupted = true;
    if (shared_->store != nullptr) shared_->store->Interrupt();
  }
  shared_->Wake();
}

std::shared_ptr<const rpc::DumpView> DumpSchedule::view() const {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  return shared_->view;
}

}  // namespace mainstay::agent
