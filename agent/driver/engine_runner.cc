#include "agent/driver/engine_runner.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"

namespace mainstay::agent {

using election::DbReport;
using election::DbState;
using election::EngineDone;
using election::EngineOp;
using std::chrono::milliseconds;

namespace {
constexpr Duration kShimPatience = std::chrono::seconds(1);
constexpr Duration kProbeEndsWithin = milliseconds(60);  // it is cancelled after 30 ms
}  // namespace

EngineRunner::EngineRunner(const Parts& parts, Options options, Sink sink)
    : loop_(parts.loop),
      worker_(parts.worker),
      pulse_worker_(parts.pulse_worker),
      engine_(parts.engine),
      fence_(parts.fence),
      storage_(parts.storage),
      options_(options),
      sink_(std::move(sink)),
      tracker_(options.health) {}

void EngineRunner::Start() {
  stopped_ = false;
  // Normally the shim connects within milliseconds and triggers the first probe (OnShim). The order matters:
  // an agent restarted beside a running primary that saw the database before the armed fence would consider
  // its term broken, and hold the record for a lease without renewing the fence. This timer is the fallback
  // if no shim connects.
  ProbeIn(std::max<Duration>(options_.probe_interval, kShimPatience));
}

void EngineRunner::Stop() {
  stopped_ = true;
  probe_due_ = false;
  loop_->Cancel(next_probe_);
  loop_->Cancel(pulse_late_);
  next_op_.reset();
  tasks_.clear();
  postponed_.clear();
  Supersede();
}

void EngineRunner::SetProbe(Duration interval, Duration timeout, Duration hung_after) {
  options_.probe_interval = interval;
  options_.deadlines.probe = timeout;
  options_.health.interval = interval;
  options_.health.hung_after = hung_after;
  tracker_.set_thresholds(options_.health);
  storage_->SetThresholds(options_.health);
}

// ---- queueing ----

void EngineRunner::Do(election::EngineRequest op, std::string cluster_id) {
  const bool routine = IsRoutine(op, last_follow_);
  if (op.op == EngineOp::kFollow) last_follow_ = op;
  Job job;
  job.kind = Kind::kOp;
  job.op = std::move(op);
  job.cluster_id = std::move(cluster_id);
  next_op_ = std::move(job);
  if (current_.has_value()) {
    // The engine's own kill may be milder: Redis is demoted and keeps its data. So a probe, which ends at once
    // when it is cancelled, is no reason to go past the engine.
    const bool brief = current_->kind == Kind::kProbe && !stuck_;
    if (next_op_->op.op == EngineOp::kKill && !brief) KillViaShim();
    if (next_op_->op.op == EngineOp::kKill && brief) {
      loop_->At(loop_->Now() + kProbeEndsWithin, [this, id = next_op_->op.id] {
        if (next_op_.has_value() && next_op_->op.id == id) KillViaShim();
      });
    }
    if (stuck_ && next_op_->op.op != EngineOp::kKill) {
      const election::EngineRequest refused = std::exchange(next_op_, std::nullopt)->op;
      AnswerOp(refused, false, "the engine's thread hangs in an earlier operation");
      return;
    }
    // The task's own deadline bounds this wait.
    if (current_->kind == Kind::kTask && routine) return;
    if (current_->kind == Kind::kProbe) {
      // A probe usually takes a few ms, so wait briefly; cancel it if the database hangs.
      const uint64_t serial = current_->serial;
      loop_->At(loop_->Now() + milliseconds(30), [this, serial] {
        if (current_.has_value() && current_->serial == serial) Supersede();
      });
    } else {
      Supersede();
    }
    BoundWait(next_op_->op);
  }
  Dispatch();
}

// The running job may ignore its cancellation, so the queued operation needs a timeout too.
void EngineRunner::BoundWait(const election::EngineRequest& op) {
  const Duration patience = std::min<Duration>(options_.deadlines.Of(op.op), std::chrono::seconds(5));
  loop_->At(loop_->Now() + patience + std::chrono::seconds(1), [this, id = op.id] {
    if (!next_op_.has_value() || next_op_->op.id != id) return;
    const election::EngineRequest refused = std::exchange(next_op_, std::nullopt)->op;
    if (current_.has_value()) stuck_ = true;
    AnswerOp(refused, false, "the engine's thread did not become free: an earlier operation hangs");
    TickProbe();
  });
}

void EngineRunner::AddTask(EngineTask task, const std::string& prepared_by, MonoTime deadline,
                           std::function<void(absl::Status)> done) {
  if (tasks_.size() + postponed_.size() >= kMaxTasks) {
    done(absl::ResourceExhaustedError("too many requests are queued for this database: try again later"));
    return;
  }
  Job job;
  job.kind = Kind::kTask;
  job.task = task;
  job.prepared_by = prepared_by;
  job.deadline = deadline;
  if (task == EngineTask::kReload) job.retry_until = std::min(deadline, loop_->Now() + kReloadWait);
  job.task_done = std::move(done);
  tasks_.push_back(std::move(job));
  Dispatch();
}

void EngineRunner::ProbeNow() {
  if (stopped_) return;
  probe_due_ = true;
  Dispatch();
}

// Cancels the running job, repeatedly until it returns:
// a Cancel before the worker has started the job is lost.
void EngineRunner::Supersede() {
  if (!current_.has_value() || current_->superseded) return;
  current_->superseded = true;
  if (current_->task_done) {
    std::exchange(current_->task_done, nullptr)(absl::AbortedError("an election operation took priority"));
  }
  KeepCancelling();
}

void EngineRunner::KeepCancelling() {
  loop_->Cancel(recancel_);
  recancel_ = 0;
  if (!current_.has_value() || !current_->superseded) return;
  engine_->Cancel();
  recancel_ = loop_->At(loop_->Now() + milliseconds(100), [this] { KeepCancelling(); });
}

// Kills through the shim, because the busy worker must not delay a kill. The engine's own Kill follows once
// the worker is free, to stop anything started meanwhile.
// If the worker stays busy, the shim's result is the answer.
void EngineRunner::KillViaShim() {
  const uint64_t id = next_op_->op.id;
  kill_serial_ = id;
  fence_->Kill(options_.deadlines.kill, [this, id](bool killed) {
    if (kill_serial_ != id || !next_op_.has_value() || next_op_->op.id != id) return;
    // Give the cancelled operation a moment to return.
    loop_->At(loop_->Now() + milliseconds(200), [this, id, killed] {
      if (!next_op_.has_value() || next_op_->op.id != id) return;
      const election::EngineRequest op = std::exchange(next_op_, std::nullopt)->op;
      AnswerOp(
          op, killed,
          killed ? "killed by the shim; the engine's thread hangs" : "the shim did not confirm the kill");
    });
  });
}

void EngineRunner::AnswerOp(const election::EngineRequest& op, bool ok, std::string detail) {
  EngineDone done;
  done.id = op.id;
  done.op = op.op;
  done.ok = ok;
  done.detail = std::move(detail);
  // Not from within Do: the core's Step that asked for it has to be over first.
  loop_->Post([this, done = std::move(done)] { sink_.done(done, Duration(0)); });
}

// ---- dispatch ----

void EngineRunner::Dispatch() {
  if (current_.has_value()) return;
  if (next_op_.has_value()) {
    Job job = *std::exchange(next_op_, std::nullopt);
    Duration bound = options_.deadlines.Of(job.op.op);
    // A standby that does not run is started first.
    if (job.op.op == EngineOp::kFreeze && last_.state != DbState::kRunning) bound = options_.deadlines.reopen;
    // A promotion that is given up ends in a crash recovery, on the same slow storage.
    if (job.op.op == EngineOp::kFreeze || job.op.op == EngineOp::kPromote)
      bound = std::max(bound, storage_->OperationTime());
    // The engine gives up at that limit by itself, unless its thread hangs. The rest is for cleaning up.
    if (job.op.op == EngineOp::kUpgrade) bound = engine_->LastRehearsal().limit + std::chrono::minutes(1);
    job.deadline = loop_->Now() + bound;
    Launch(std::move(job));
  } else if (!tasks_.empty()) {
    Job job = std::move(tasks_.front());
    tasks_.pop_front();
    if (loop_->Now() >= job.deadline) {
      job.task_done(absl::DeadlineExceededError("it did not start in time: nothing was done"));
      Dispatch();
      return;
    }
    Launch(std::move(job));
  } else if (probe_due_ && !stopped_) {
    probe_due_ = false;
    Job job;
    job.deadline = loop_->Now() + options_.deadlines.probe;
    Launch(std::move(job));
  }
}

void EngineRunner::Launch(Job job) {
  job.serial = ++serial_;
  job.began = loop_->Now();
  job.progress = engine_->Progress();
  // A shutdown writes all dirty buffers.
  if (job.kind == Kind::kTask ? job.task == EngineTask::kRestart
                              : job.kind == Kind::kOp && job.op.op == EngineOp::kCheckpoint)
    storage_->Suspect();
  WatchOverdue(job, job.deadline - job.began);
  // A probe that is due has no timer any more, and the pulses need one.
  if (job.kind == Kind::kProbe || (probe_due_ && WritesFiles(job))) ProbeIn(options_.probe_interval);
  current_ = job;
  current_->op.peers.clear();
  auto shared = std::make_shared<Job>(std::move(job));
  shared->task_done = nullptr;
  const bool queued = worker_->Run([this, shared] {
    auto outcome = std::make_shared<Outcome>(Execute(engine_, *shared));
    loop_->Post([this, serial = shared->serial, outcome] { Finished(serial, std::move(*outcome)); });
  });
  if (!queued) {
    loop_->Post([this, serial = shared->serial, op = shared->op] {
      Outcome outcome;
      outcome.status = absl::UnavailableError("the engine's thread is gone");
      outcome.done.id = op.id;
      outcome.done.op = op.op;
      outcome.done.detail = "the engine's thread is gone";
      Finished(serial, std::move(outcome));
    });
  }
}

// ---- results ----

void EngineRunner::Finished(uint64_t serial, Outcome outcome) {
  if (!current_.has_value() || current_->serial != serial) return;
  Job job = *std::exchange(current_, std::nullopt);
  // The shim reports exits, not starts. If the worker hangs later, the database must not count as stopped, or
  // the lock would be released while it still accepts writes.
  if (MayStart(job)) gone_ = false;
  loop_->Cancel(std::exchange(overdue_, 0));
  loop_->Cancel(std::exchange(recancel_, 0));
  if (stuck_) {
    stuck_ = false;
    Log(LogLevel::kWarn, "engine", "the engine's thread no longer hangs",
        {{"after", loop_->Now() - job.began}});
  }
  switch (job.kind) {
    case Kind::kProbe: {
      const bool counts = !job.superseded && !job.answered;
      const bool healthy = counts && outcome.report.verdict == election::Verdict::kOk;
      if (counts) FinishedProbe(job, std::move(outcome.report));
      ResumePostponed(healthy);
      break;
    }
    case Kind::kOp:
      if (!job.superseded && !job.answered) FinishedOp(job, std::move(outcome.done));
      if (job.op.op == EngineOp::kFreeze && loop_->Now() >= job.deadline) storage_->Suspect();
      probe_due_ = !stopped_;
      break;
    case Kind::kTask:
      FinishedTask(std::move(job), std::move(outcome.status));
      break;
  }
  Dispatch();
}

void EngineRunner::FinishedTask(Job job, absl::Status status) {
  const EngineTask task = job.task;
  if (job.task_done && absl::IsUnavailable(status) && loop_->Now() < job.retry_until) {
    job.failure = std::move(status);
    postponed_.push_back(std::move(job));
  } else if (job.task_done) {
    job.task_done(status);
  }
  if (task == EngineTask::kRestart) restarted_at_ = loop_->Now();
  tracker_.Reset();
  probe_due_ = !stopped_;
}

void EngineRunner::ResumePostponed(bool healthy) {
  for (Job& job : std::exchange(postponed_, {})) {
    if (loop_->Now() >= job.retry_until)
      job.task_done(job.failure);
    else
      (healthy ? tasks_ : postponed_).push_back(std::move(job));
  }
}

void EngineRunner::FinishedOp(const Job& job, EngineDone done) {
  const MonoTime now = loop_->Now();
  switch (job.op.op) {
    case EngineOp::kSetSync:
    case EngineOp::kCheckpoint:
    case EngineOp::kRemember:
    case EngineOp::kAskSource:
      break;
    case EngineOp::kFollowSource:
      if (job.op.discard) tracker_.Reset();  // its attempts must not hide a database that hangs
      break;
    default:
      tracker_.Reset();
      break;  // started, stopped or changed its role: forget earlier probes
  }
  sink_.done(std::move(done), now - job.began);
}

void EngineRunner::WatchOverdue(const Job& job, Duration bound) {
  loop_->Cancel(overdue_);
  overdue_ =
      loop_->At(loop_->Now() + bound + std::max<Duration>(milliseconds(250), options_.deadlines.probe / 2),
                [this, serial = job.serial, bound] { Overdue(serial, bound); });
}

void EngineRunner::Overdue(uint64_t serial, Duration bound) {
  if (!current_.has_value() || current_->serial != serial || current_->answered) return;
  if (const uint64_t progress = engine_->Progress();
      progress != current_->progress && !current_->superseded) {
    current_->progress = progress;
    WatchOverdue(*current_, bound);
    return;
  }
  // Giving up would only repeat the same writes on the same slow disk.
  if (current_->kind == Kind::kOp && !current_->superseded && MayWaitForDisk()) {
    overdue_ = loop_->At(loop_->Now() + milliseconds(50), [this, serial, bound] { Overdue(serial, bound); });
    return;
  }
  current_->answered = true;
  stuck_ = true;
  const char* what = current_->kind == Kind::kProbe ? "probe"
                     : current_->kind == Kind::kOp  ? ToString(current_->op.op)
                                                    : "request";
  Log(LogLevel::kError, "engine", "a database operation hangs: check the database's log and its file system",
      {{"in", what}, {"for", loop_->Now() - current_->began}});
  const bool told = current_->superseded;
  const Job job = *current_;
  if (current_->task_done) {
    std::exchange(current_->task_done,
                  nullptr)(absl::DeadlineExceededError("timed out; it may still complete"));
  }
  Supersede();
  if (job.kind == Kind::kOp && !told) AnswerOp(job.op, false, "timed out; the engine's thread hangs");
  if (next_op_.has_value() && next_op_->op.op != EngineOp::kKill) {
    const election::EngineRequest refused = std::exchange(next_op_, std::nullopt)->op;
    AnswerOp(refused, false, "the engine's thread hangs in an earlier operation");
  }
  TickProbe();
}

// ---- shim events ----

void EngineRunner::OnExit(const DatabaseExit& exit) {
  gone_ = true;
  // Discard a running probe: it may have seen the database before the exit.
  if (current_.has_value() && current_->kind == Kind::kProbe) current_->answered = true;
  if (!current_.has_value() || !ExpectsExit(*current_)) {
    DbReport report = last_;
    report.at = loop_->Now();
    report.state = exit.kind == ExitKind::kUnasked ? DbState::kDead : DbState::kStopped;
    report.writable = false;
    report.standbys.clear();
    report.streaming_from.clear();
    EvaluateProbe(std::move(report), loop_->Now());
  }
  ProbeNow();
}

void EngineRunner::OnShim(const ShimFacts& facts) {
  const bool news = facts.connected != shim_.connected || facts.running != shim_.running;
  shim_ = facts;
  gone_ = facts.connected && !facts.running;
  if (news && !stuck_) ProbeNow();
}

}  // namespace mainstay::agent
