#include "agent/backup/dump_schedule.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/backup/dump_health.h"
#include "agent/backup/worker_job.h"
#include "lib/backup/newest_dump.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/datadir/datadir.h"

namespace mainstay::agent {
namespace {

constexpr Duration kDumpPollInterval = std::chrono::seconds(2);
constexpr Duration kDumpsPollInterval = std::chrono::minutes(5);
constexpr Duration kDumpsRetryDelay = std::chrono::seconds(30);  // while something is wrong

}  // namespace

DumpSchedule::DumpSchedule(const Config& initial, StatusSource status_source)
    : ScheduledJob("a logical dump", kDumpPollInterval, initial, std::move(status_source)) {}

void DumpSchedule::PublishStatus(std::shared_ptr<const rpc::DumpView> next) {
  const std::lock_guard<std::mutex> lock(mutex_);
  view_ = std::move(next);
}

absl::Status DumpSchedule::PollStorage() {
  MAINSTAY_ASSIGN_OR_RETURN(store::ObjectStore* const storage, OpenStorage());
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string system_id,
      engine::postgres::DataDir(config().postgresql.data_dir, config().name).SystemId());
  // After a major upgrade the new data need a dump of their own, which is neither lost nor overdue yet.
  if (const std::string before = std::exchange(system_id_, system_id);
      !before.empty() && before != system_id) {
    newest_.clear();
    known_.since_ms = UnixMillis();
  }
  MAINSTAY_ASSIGN_OR_RETURN(const backup::NewestDump found,
                            backup::FindNewestDump(storage, config().cluster, system_id, newest_));
  lost_ = found.lost;
  if (lost_.empty()) newest_ = found.id;
  if (lost_.empty() && found.started_ms > known_.newest_ms) known_.problem.clear();  // one was made by hand
  known_.newest_ms = found.started_ms;
  listed_ = true;
  return absl::OkStatus();
}

void DumpSchedule::End(const WorkerResult& end) {
  next_check_ = MonoTime();
  if (end.ok && lost_.empty()) ResetBackoff();
  if (end.ok && !lost_.empty()) RetryLater();  // the storage may keep losing them
  known_.problem = end.ok ? "" : end.log_text;
  RecordResult(end);
}

void DumpSchedule::Reconfigured(const Config& before, bool other_storage) {
  next_check_ = MonoTime();
  if (other_storage || config().backup.recipients != before.backup.recipients) worker().Kill();
  if (!other_storage) return;
  known_ = {};
  listed_ = false;
  newest_.clear();
  lost_.clear();
  RetryNow();
}

void DumpSchedule::RunOnce() {
  const auto now = AgentStatus();
  const bool wanted = !config().backup.url.empty() && config().backup.dump_interval != Duration::zero();
  const bool here = wanted && MakesDumps(*now);
  if (!here) {
    worker().Kill();
    known_.problem.clear();  // another member's turn
  }
  if (!wanted || (!here && !now->database.writable)) {
    next_check_ = MonoTime();
    newest_.clear();  // it may expire meanwhile
    known_.since_ms = 0;
    return PublishStatus(nullptr);
  }
  if (known_.since_ms == 0) known_.since_ms = UnixMillis();
  known_.interval = config().backup.dump_interval;
  if (const auto end = worker().Ended()) End(*end);
  const bool other_data = listed_ && look_problem_.empty() && !now->database.system_id.empty() &&
                          now->database.system_id != system_id_;
  if (BootClock().Now() >= next_check_ || other_data) {
    const absl::Status looked = PollStorage();
    if (absl::IsCancelled(looked)) return;
    look_problem_ = std::string(looked.message());
    const bool well =
        looked.ok() && lost_.empty() && known_.problem.empty() && !rpc::IsOverdue(known_, UnixMillis());
    // The primary must hear of a standby's dump before it takes the last one for overdue.
    next_check_ =
        BootClock().Now() + (well ? std::min(kDumpsPollInterval, known_.interval / 2) : kDumpsRetryDelay);
  }
  auto next = std::make_shared<rpc::DumpView>(known_);
  if (next->problem.empty() && !(look_problem_.empty() && lost_.empty()))
    next->problem = absl::StrCat(kDumpUnseen, look_problem_.empty() ? lost_ : look_problem_);
  PublishStatus(std::move(next));
  const Duration age = std::chrono::milliseconds(UnixMillis() - known_.newest_ms);
  // After a failed look, the last dump of this agent may not have been seen yet.
  if (!here || !listed_ || !look_problem_.empty() || worker().running() || WaitsToRetry()) return;
  if (age < known_.interval && lost_.empty()) return;
  const absl::Status started = worker().Start(DumpJob(config()));
  if (!started.ok()) End(WorkerResult::Of(false, started.message()));
}

std::shared_ptr<const rpc::DumpView> DumpSchedule::view() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return view_;
}

}  // namespace mainstay::agent
