// Runs the switchovers and restarts that were scheduled through Patroni's API, by Patroni's rules: one
// attempt, without a coordinator. `mainstay switchover --at` is a plan instead (lib/coordinator/plan_time.cc).
#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/http/changes.h"
#include "lib/base/log.h"
#include "lib/base/scheduled_time.h"
#include "lib/base/thread.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {
namespace {

using rpc::AdminCommand;
using rpc::AdminVerb;

constexpr Duration kPatience = std::chrono::minutes(5);
constexpr int64_t kStaleMs = 60 * 1000;

}  // namespace

void HttpChanges::Load() {
  absl::StatusOr<Schedules> loaded = LoadSchedules(parts_.schedule_file);
  if (!loaded.ok()) {
    Log(LogLevel::kError, "http", "the schedule cannot be read", {{"error", loaded.status()}});
    return;
  }
  schedules_ = *std::move(loaded);
  ArmSchedule();
}

// Saves the schedules on a short-lived thread, because a disk that hangs must not block the loop. Only one
// save runs at a time.
void HttpChanges::PersistSchedules(Schedules next, std::function<void(const absl::Status&)> done) {
  if (saving_) return done(absl::UnavailableError("the disk is busy with an earlier change; try again"));
  saving_ = true;
  StartThread("schedule", [this, gate = gate_, file = parts_.schedule_file, next = std::move(next),
                           done = std::move(done)]() mutable {
    const absl::Status status = SaveSchedules(file, next);
    std::lock_guard lock(gate->mu);
    if (gate->loop == nullptr) return;  // the agent ended meanwhile
    boost::asio::post(*gate->loop, [this, alive = std::weak_ptr<Gate>(gate), status, next = std::move(next),
                                    done = std::move(done)]() mutable {
      if (Gone(alive)) return;
      saving_ = false;
      if (status.ok()) schedules_ = std::move(next);
      ArmSchedule();
      done(status);
    });
  }).detach();
}

void HttpChanges::ArmSchedule() {
  if (schedules_.empty()) return timer_.reset();
  int64_t due = INT64_MAX;
  if (schedules_.switchover) due = schedules_.switchover->at_unix_ms;
  if (schedules_.restart) due = std::min(due, schedules_.restart->at_unix_ms);
  if (timer_ == nullptr) timer_ = std::make_unique<boost::asio::steady_timer>(*parts_.loop);
  timer_->expires_after(ScheduledTime(due).UntilNextCheck(UnixMillis()));
  timer_->async_wait([this, alive = std::weak_ptr<Gate>(gate_)](const boost::system::error_code& e) {
    if (!e && !Gone(alive)) Due();
  });
}

// Removes a due operation from the file before running it, so that it never runs twice, even if the agent
// dies in between.
void HttpChanges::Due() {
  const int64_t now = UnixMillis();
  Schedules next = schedules_;
  std::vector<std::function<void()>> tasks;
  if (next.switchover && ScheduledTime(next.switchover->at_unix_ms).IsDue(now)) {
    tasks.emplace_back([this, what = *next.switchover] { RunSwitchover(what); });
    next.switchover.reset();
  }
  if (next.restart && ScheduledTime(next.restart->at_unix_ms).IsDue(now)) {
    tasks.emplace_back([this, what = *next.restart] { RunRestart(what); });
    next.restart.reset();
  }
  if (tasks.empty() || saving_) return ArmSchedule();
  PersistSchedules(std::move(next), [tasks](const absl::Status& status) {
    if (!status.ok()) {
      Log(LogLevel::kError, "http", "a scheduled operation is delayed: the schedule could not be updated",
          {{"error", status}});
      return;
    }
    for (const auto& task : tasks) task();
  });
}

void HttpChanges::Drop(const std::shared_ptr<Job>& job, AdminVerb verb, const std::string& why) {
  Log(LogLevel::kWarn, "http", "a scheduled operation was not carried out",
      {{"what", rpc::ToString(verb)}, {"why", why}});
  if (!parts_.audit) return;
  rpc::CallRecord record;
  record.started = false;
  record.method = job->method;
  record.command.verb = verb;
  record.command.actor = job->actor.name;
  record.authn = job->actor.authn;
  record.answer.status = election::AdminStatus::kRefused;
  record.answer.message = why;
  parts_.audit(record);
}

std::shared_ptr<HttpChanges::Job> HttpChanges::ScheduledJob(const char* method, const std::string& actor) {
  auto job = std::make_shared<Job>();
  job->method = absl::StrCat(method, " (scheduled)");
  job->actor = {actor, "schedule"};
  job->view = parts_.api->Snapshot();
  job->reply = [method](const http::Response& response) {
    Log(response.status < 300 ? LogLevel::kInfo : LogLevel::kWarn, "http", "a scheduled operation ended",
        {{"what", method}, {"answer", response.body}});
  };
  return job;
}

void HttpChanges::RunSwitchover(const ScheduledSwitchover& what) {
  const auto job = ScheduledJob("POST /switchover", what.actor);
  if (ScheduledTime(what.at_unix_ms).IsMissed(UnixMillis(), kStaleMs))
    return Drop(job, AdminVerb::kSwitchover, "its time was missed by more than a minute");
  if (job->view->paused) return Drop(job, AdminVerb::kSwitchover, "the cluster is paused");
  if (job->view->leader != what.leader)
    return Drop(job, AdminVerb::kSwitchover, absl::StrCat(what.leader, " is no longer the primary"));
  patroni::SwitchoverRequest ask;
  ask.leader = what.leader;
  ask.candidate = what.candidate;
  Switch(job, ask);
}

void HttpChanges::RunRestart(const ScheduledRestart& what) {
  const auto job = ScheduledJob("POST /restart", what.actor);
  if (ScheduledTime(what.at_unix_ms).IsMissed(UnixMillis(), kStaleMs))
    return Drop(job, AdminVerb::kRestart, "its time was missed by more than a minute");
  if (job->view->paused) return Drop(job, AdminVerb::kRestart, "the cluster is paused");
  if (!patroni::RestartMatches(what, FactsNow(*job->view)))
    return Drop(job, AdminVerb::kRestart, "its conditions are not satisfied");
  AdminCommand command;
  command.verb = AdminVerb::kRestart;
  const Duration patience =
      what.timeout_ms != 0 ? Duration(std::chrono::milliseconds(what.timeout_ms)) : kPatience;
  command.deadline = BootClock().Now() + patience;
  Run(job, command, false, [job](const rpc::AdminAnswer& answer) {
    const bool done = answer.status == election::AdminStatus::kDone;
    job->reply({.status = done ? 200 : 503, .body = answer.message});
  });
}

}  // namespace mainstay::agent
