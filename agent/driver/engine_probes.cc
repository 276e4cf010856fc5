// How EngineRunner judges the database: by probes or, while the engine's thread is held up, by pulses.
#include <algorithm>
#include <utility>

#include "agent/driver/engine_runner.h"

namespace mainstay::agent {

using election::DbReport;
using election::DbState;
using election::Verdict;

namespace {
constexpr Duration kSuspiciousProbe = std::chrono::milliseconds(200);
constexpr Duration kPulseAfter = std::chrono::milliseconds(250);  // most jobs have ended by then
constexpr Duration kLongestDiskWork = std::chrono::minutes(1);
}  // namespace

void EngineRunner::FinishedProbe(const Job& job, DbReport report) {
  const MonoTime now = loop_->Now();
  report.at = job.began;
  // A probe without an answer says nothing about the replicas. Reporting none would remove them from the sync
  // set, and then none could take over from a hung primary.
  const bool mute = report.verdict == Verdict::kUnknown || report.verdict == Verdict::kHung;
  if (mute && report.writable && last_.writable && report.standbys.empty()) report.standbys = last_.standbys;
  if (sink_.probed) sink_.probed(now - job.began);
  if (report.state == DbState::kRunning && (mute || now - job.began >= kSuspiciousProbe)) storage_->Suspect();
  // The shim reports exits, not starts.
  if (report.state == DbState::kRunning || report.state == DbState::kStarting) gone_ = false;
  EvaluateProbe(std::move(report), now);
}

void EngineRunner::EvaluateProbe(DbReport report, MonoTime ended) {
  report.verdict = tracker_.Add({report.at, ended, report.state, report.verdict});
  report.stall = storage_->Stall(tracker_.silence());
  // Engines report traffic only while the stream exists, so keep the last time after it breaks: suspicion
  // requires both the lock and the stream to be silent for election.suspicion.
  report.stream_at = std::max(report.stream_at, last_.stream_at);
  report.restarted_at = restarted_at_;
  last_ = report;
  sink_.report(std::move(report));
}

void EngineRunner::ProbeIn(Duration wait) {
  loop_->Cancel(next_probe_);
  next_probe_ = loop_->At(loop_->Now() + wait, [this] { TickProbe(); });
}

void EngineRunner::TickProbe() {
  if (stopped_) return;
  if (!stuck_) ProbeNow();
  const MonoTime now = loop_->Now();
  if (current_.has_value() && NeedsPulses()) {
    if (!stuck_ && now < current_->began + kPulseAfter) return ProbeIn(current_->began + kPulseAfter - now);
    ProbeIn(options_.probe_interval);
    return Pulse();
  }
  if (!stuck_) return;
  // The database is gone, or the job that hangs was to start or stop it.
  ProbeIn(options_.probe_interval);
  DbReport report = last_;
  report.at = now;
  report.verdict = Verdict::kUnknown;
  if (gone_ && !(current_.has_value() && MayStart(*current_))) report.state = DbState::kStopped;
  EvaluateProbe(std::move(report), now);
}

// ---- pulses ----

// Whether the running job keeps the probes from a database that it leaves running.
bool EngineRunner::NeedsPulses() const {
  if (!current_.has_value() || gone_ || ExpectsExit(*current_) || MayStart(*current_)) return false;
  return stuck_ || WritesFiles(*current_);
}

bool EngineRunner::MayWaitForDisk() const {
  return current_.has_value() && NeedsPulses() && tracker_.verdict() != Verdict::kHung &&
         loop_->Now() - current_->began < kLongestDiskWork;
}

// A pulse waits for much longer than a probe, because on a slow disk even a late answer is proof of life.
void EngineRunner::Pulse() {
  storage_->Suspect();
  if (pulsing_) return;
  const MonoTime began = loop_->Now();
  pulsing_ = pulse_worker_->Run([this, began, deadline = began + options_.health.hung_after * 2] {
    const Verdict verdict = engine_->Pulse(deadline);
    loop_->Post([this, began, verdict] {
      pulsing_ = false;
      loop_->Cancel(std::exchange(pulse_late_, 0));
      const bool late = loop_->Now() - began > options_.deadlines.probe;
      EvaluatePulse(began, late && verdict == Verdict::kOk ? Verdict::kSaturated : verdict);
    });
  });
  if (pulsing_) AwaitPulse();
}

// Each probe.timeout without an answer counts as a failed probe.
void EngineRunner::AwaitPulse() {
  const MonoTime began = loop_->Now();
  pulse_late_ = loop_->At(began + options_.deadlines.probe, [this, began] {
    AwaitPulse();
    EvaluatePulse(began, Verdict::kUnknown);
  });
}

void EngineRunner::EvaluatePulse(MonoTime began, Verdict verdict) {
  if (stopped_ || !NeedsPulses()) return;  // the probes have resumed
  DbReport report;
  report.pulse = true;
  report.at = loop_->Now();
  report.verdict = tracker_.Add({began, report.at, DbState::kRunning, verdict});
  report.stall = storage_->Stall(tracker_.silence());
  sink_.report(std::move(report));
}

}  // namespace mainstay::agent
