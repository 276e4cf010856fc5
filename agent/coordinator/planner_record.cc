// Planner: loads and saves a cluster's plans, so that another coordinator can resume them after a crash.
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/coordinator/planner.h"
#include "lib/base/log.h"

namespace mainstay::agent {

using coordinator::ClusterKey;
using coordinator::HasEnded;
using coordinator::IsRecorded;

namespace {

constexpr Duration kStorePatience = std::chrono::seconds(5);  // one access to a record
constexpr Duration kStorePause = std::chrono::milliseconds(500);
constexpr Duration kReadPause = std::chrono::seconds(5);  // before a failed read is retried

}  // namespace

void Planner::WithRecord(const ClusterKey& key, std::function<void(const absl::Status&)> then) {
  ClusterPlans& plans = clusters_[key];
  if (plans.read || !parts_.records) return then(absl::OkStatus());
  plans.waiting.push_back(std::move(then));
  Read(key);
}

void Planner::Read(const ClusterKey& key) {
  ClusterPlans& plans = clusters_[key];
  if (plans.reading) return;
  plans.reading = true;
  const bool taken = parts_.worker->Run([this, key, where = LockOf(key), term = term_, loop = parts_.loop] {
    auto record = ReadPlans(where, BootClock().Now() + kStorePatience);
    loop->Post([this, key, term, record = std::move(record)] {
      if (term == term_) OnRecord(key, record);
    });
  });
  if (!taken) OnRecord(key, absl::ResourceExhaustedError("too many records are being read; try again"));
}

void Planner::OnRecord(const ClusterKey& key, absl::StatusOr<PlanRecord> record) {
  ClusterPlans& plans = clusters_[key];
  plans.reading = false;
  plans.read = record.ok();
  plans.read_again = parts_.loop->Now() + kReadPause;
  if (record.ok()) {
    plans.version = record->version;
    std::vector<v1::Plan> unrecorded = std::move(plans.ended);
    plans.ended.clear();
    plans.planned.reset();
    for (v1::Plan& plan : record->plans) {
      // One that failed because it could not be recorded must not resume.
      for (const v1::Plan& known : unrecorded)
        if (known.id() == plan.id() && known.state() == v1::STEP_STATE_FAILED && !HasEnded(plan.state()))
          plan = known;
      if (HasEnded(plan.state())) {
        plans.ended.push_back(std::move(plan));
      } else if (coordinator::WaitsForItsTime(plan)) {
        plans.planned = std::move(plan);
      } else if (plans.running == nullptr) {
        Log(LogLevel::kInfo, "coordinator", "resuming a plan",
            {{"cluster", key.ToString()}, {"plan", plan.id()}, {"verb", plan.verb()}});
        Show(key, plan.id());
        plans.running = std::make_shared<ActivePlan>(std::move(plan));
      }
    }
    for (v1::Plan& plan : unrecorded) {
      if (!IsRecorded(plan)) plans.ended.push_back(std::move(plan));
    }
    Arm();
  }
  for (const auto& then : std::exchange(plans.waiting, {})) then(record.status());
}

// Writes all of the cluster's recorded plans.
void Planner::Record(const ClusterKey& key, std::function<void(const absl::Status&)> then) {
  ClusterPlans& plans = clusters_[key];
  if (plans.writing) {
    plans.writes.emplace_back([this, key, then = std::move(then)] { Record(key, then); });
    return;
  }
  plans.writing = true;
  std::vector<v1::Plan> recorded;
  if (plans.planned) recorded.push_back(*plans.planned);
  if (plans.running != nullptr && IsRecorded(plans.running->run.plan()))
    recorded.push_back(plans.running->run.plan());
  for (const v1::Plan& plan : plans.ended) {
    if (IsRecorded(plan)) recorded.push_back(plan);
  }
  const auto took = [this, key, term = term_,
                     then = std::move(then)](const absl::StatusOr<std::string>& version) {
    if (term != term_) return;
    ClusterPlans& now = clusters_[key];
    now.writing = false;
    if (version.ok()) now.version = *version;
    then(version.status());
    if (now.writing || now.writes.empty()) return;
    const auto next = std::move(now.writes.front());
    now.writes.pop_front();
    next();
  };
  const bool taken = parts_.worker->Run([where = LockOf(key), recorded = std::move(recorded),
                                         version = plans.version, took, loop = parts_.loop] {
    auto written = WritePlans(where, recorded, version, BootClock().Now() + kStorePatience);
    loop->Post([took, written = std::move(written)] { took(written); });
  });
  if (!taken) took(absl::UnavailableError("too many records are being written; try again"));
}

// Records the running plan, with retries, and then calls `then`.
void Planner::TryRecord(const ClusterKey& key, std::function<void()> then) {
  const std::shared_ptr<ActivePlan> running = RunningOf(key);
  if (!IsRecorded(running->run.plan())) return then();
  running->busy = true;
  Record(key, [this, key, running, then = std::move(then)](const absl::Status& status) mutable {
    if (RunningOf(key) != running) return;
    running->busy = false;
    const MonoTime now = parts_.loop->Now();
    if (status.ok()) {
      running->trouble = MonoTime();
      return then();
    }
    if (absl::IsAborted(status)) {
      // Another coordinator took over the plan; its record is authoritative.
      Log(LogLevel::kWarn, "coordinator", "another coordinator took over the plan",
          {{"cluster", key.ToString()}, {"plan", running->run.plan().id()}});
      ClusterPlans& plans = clusters_[key];
      plans.running.reset();
      plans.read = false;
      return Read(key);
    }
    if (running->trouble.is_past()) running->trouble = now;
    if (now - running->trouble > kRecordPatience) {
      running->run.Fail(
          absl::StrCat("it cannot be recorded, so nothing more was done: ", std::string(status.message())));
      return End(key);
    }
    running->busy = true;  // until it is tried again
    parts_.loop->At(now + kStorePause, [this, key, running, then = std::move(then)] {
      if (RunningOf(key) == running) TryRecord(key, then);
    });
  });
}

}  // namespace mainstay::agent
