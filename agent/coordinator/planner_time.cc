// Planner: the timer that advances running plans, and scheduled switchovers (`mainstay switchover --at`).
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/coordinator/planner.h"
#include "google/protobuf/util/time_util.h"
#include "lib/base/log.h"
#include "lib/base/scheduled_time.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {

using coordinator::ClusterKey;
using coordinator::HasEnded;
using coordinator::PlanStatus;

namespace {

constexpr Duration kTick = std::chrono::milliseconds(100);

}  // namespace

MonoTime Planner::NextTick() const {
  const MonoTime now = parts_.loop->Now();
  MonoTime next = MonoTime::Never();
  for (const auto& [key, plans] : clusters_) {
    if (plans.running != nullptr) next = std::min(next, now + kTick);
    if (!plans.planned) continue;
    const ScheduledTime at(google::protobuf::util::TimeUtil::TimestampToMilliseconds(plans.planned->at()));
    next = std::min(next, now + at.UntilNextCheck(UnixMillis()));
  }
  return next;
}

void Planner::Arm() {
  const MonoTime next = NextTick();
  if (next == MonoTime::Never() || (timer_ != 0 && timer_at_ <= next)) return;
  parts_.loop->Cancel(timer_);
  timer_at_ = next;
  timer_ = parts_.loop->At(next, [this] {
    timer_ = 0;
    Tick();
  });
}

void Planner::Tick() {
  std::vector<ClusterKey> running;
  std::vector<ClusterKey> planned;
  for (const auto& [key, plans] : clusters_) {
    if (plans.running != nullptr) {
      running.push_back(key);
    } else if (plans.planned) {
      planned.push_back(key);
    }
  }
  for (const ClusterKey& key : running) Drive(key);
  for (const ClusterKey& key : planned) CheckScheduled(key);
  Arm();
}

// Answers only after the plan is saved: the caller will not be there when it is due.
void Planner::BeginPlanned(const ClusterKey& key, v1::Plan plan, const Done<PlanStatus>& done) {
  ClusterPlans& plans = clusters_[key];
  if (plans.planned)
    return done(absl::AbortedError(absl::StrCat(plans.planned->verb(), " of ", key.ToString(),
                                                " is already scheduled; `mainstay cancel ",
                                                plans.planned->id(), "` cancels it")));
  plans.planned = std::move(plan);
  Record(key, [this, key, id = plans.planned->id(), done](const absl::Status& status) {
    ClusterPlans& now = clusters_[key];
    if (!now.planned || now.planned->id() != id)
      return done(absl::AbortedError("the plan was cancelled while it was being saved"));
    if (status.ok()) {
      Log(LogLevel::kInfo, "coordinator", "a plan was scheduled",
          {{"cluster", key.ToString()}, {"plan", id}});
      Arm();
      return done(StatusOf(key, *now.planned));
    }
    // The write may have succeeded anyway, so read the record again.
    now.planned.reset();
    now.read = false;
    done(absl::IsAborted(status)
             ? absl::UnavailableError("another coordinator wrote the record meanwhile; try again")
             : status);
  });
}

absl::StatusOr<v1::Plan> Planner::CancelPlanned(const ClusterKey& key, const std::string& by) {
  ClusterPlans& plans = clusters_[key];
  coordinator::PlanRun run(*std::exchange(plans.planned, std::nullopt));
  run.Cancel(by);
  Keep(&plans, run.plan());
  Record(key, [this, key](const absl::Status& status) {
    if (status.ok()) return;
    Log(LogLevel::kWarn, "coordinator", "the cancellation of a plan could not be saved; cancel it again",
        {{"cluster", key.ToString()}, {"error", status}});
    clusters_[key].read = false;  // the record is authoritative
  });
  return run.plan();
}

void Planner::CheckScheduled(const ClusterKey& key) {
  ClusterPlans& plans = clusters_[key];
  if (!MayChange().ok() || !plans.planned || plans.running != nullptr) return;
  if (!coordinator::TimeHasCome(&*plans.planned, parts_.fleet->Now(key, parts_.loop->Now()), UnixMillis()))
    return;
  const v1::Plan plan = *std::exchange(plans.planned, std::nullopt);
  Log(LogLevel::kInfo, "coordinator", "a scheduled plan is due",
      {{"cluster", key.ToString()}, {"plan", plan.id()}, {"result", plan.message()}});
  if (HasEnded(plan.state())) {
    Keep(&plans, plan);
    return Record(key, [](const absl::Status&) {});  // if the write fails, the plan is checked again
  }
  Show(key, plan.id());
  plans.running = std::make_shared<ActivePlan>(plan);
}

}  // namespace mainstay::agent
