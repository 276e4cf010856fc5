// Runs database operations and health probes, one at a time, on the engine's worker thread,
// with timeouts and cancellation.
//
// - An operation of the core cancels the running job, whose result is discarded. Only a routine one, such as a
//   retry, waits for an administrator's task.
// - A reload that finds the database unavailable is tried again if a probe finds it healthy within
//   kReloadWait. The engine cannot wait itself, because no probe would run and the lease would lapse.
// - Kill does not queue: if the worker is busy or hung, the request goes directly to the shim.
// - A probe runs every `probe_interval`, after each operation, and on ProbeNow.
// - Each kind of operation has a deadline, extended while it makes progress (Engine::Progress). A freeze
//   and a promotion get more time on a slow storage. A job that overruns its deadline is reported as failed,
//   and the worker counts as stuck.
// - The agent's own slowness says nothing about the database. While the worker writes files or is stuck,
//   pulses on another thread stand in for the probes (Engine::Pulse). Until they find the database hung, an
//   operation that writes files may overrun its deadline, by up to a minute.
// - An unexpected exit of the database is reported at once (kDead), even during an operation.
//
// Thread rules: loop only; the engine is called on the worker only (Cancel from the loop, Pulse on its own).
#ifndef MAINSTAY_AGENT_DRIVER_ENGINE_RUNNER_H_
#define MAINSTAY_AGENT_DRIVER_ENGINE_RUNNER_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "agent/driver/interfaces.h"
#include "agent/driver/storage_watch.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/engine/engine.h"
#include "lib/health/tracker.h"

namespace mainstay::agent {

const char* ToString(election::EngineOp op);  // "promote"

// How long each kind of operation may take.
struct EngineDeadlines {
  Duration probe = std::chrono::seconds(1);
  Duration found = std::chrono::minutes(5);
  Duration follow = std::chrono::hours(6);  // a clone is part of it
  Duration freeze = std::chrono::seconds(1);
  Duration promote = std::chrono::seconds(10);
  Duration reopen = std::chrono::minutes(5);  // crash recovery is part of it
  Duration set_sync = std::chrono::seconds(2);
  Duration stop = std::chrono::seconds(10);
  Duration kill = std::chrono::seconds(2);
  Duration checkpoint = std::chrono::seconds(10);
  Duration remember = std::chrono::seconds(2);
  Duration ask_source = std::chrono::seconds(16);
  Duration Of(election::EngineOp op) const;
};

enum class EngineTask : uint8_t { kReload, kRestart, kReinit, kFindRestored };  // of administrators

class EngineRunner {
 public:
  struct Options {
    EngineDeadlines deadlines;
    Duration probe_interval = std::chrono::milliseconds(500);
    health::Thresholds health;
  };
  struct Sink {
    std::function<void(election::DbReport)> report;
    std::function<void(election::EngineDone, Duration took)> done;
    std::function<void(Duration took)> probed;
  };
  struct Parts {
    Loop* loop;
    Worker* worker;
    Worker* pulse_worker;
    engine::Engine* engine;
    FenceControl* fence;
    StorageWatch* storage;
  };
  EngineRunner(const Parts& parts, Options options, Sink sink);

  void Start();  // begins to probe
  void Stop();   // no more probes; what runs is cancelled
  void Do(election::EngineRequest op, std::string cluster_id);
  // Queues the task (at most kMaxTasks) behind the core's operations. One that is not routine cancels it.
  void DoTask(EngineTask task, MonoTime deadline, std::function<void(absl::Status)> done) {
    AddTask(task, "", deadline, std::move(done));
  }
  // The same for Engine::FindRestored.
  void FindRestored(const std::string& prepared_by, MonoTime deadline,
                    std::function<void(absl::Status)> done) {
    AddTask(EngineTask::kFindRestored, prepared_by, deadline, std::move(done));
  }
  void ProbeNow();
  void ProbeIn(Duration wait);  // instead of at the next interval

  // From the fence.
  void OnExit(const DatabaseExit& exit);
  void OnShim(const ShimFacts& facts);

  void SetProbe(Duration interval, Duration timeout, Duration hung_after);
  bool stuck() const { return stuck_; }
  bool hangs() const { return stuck_ && !MayWaitForDisk(); }  // stuck, and a slow disk is no excuse
  const election::DbReport& last() const { return last_; }
  static constexpr size_t kMaxTasks = 4;
  static constexpr Duration kReloadWait = std::chrono::seconds(5);

 private:
  enum class Kind : uint8_t { kProbe, kOp, kTask };
  struct Job {
    Kind kind = Kind::kProbe;
    uint64_t serial = 0;
    election::EngineRequest op;
    std::string cluster_id;
    EngineTask task = EngineTask::kReload;
    std::string prepared_by;  // of kFindRestored
    std::function<void(absl::Status)> task_done;
    MonoTime began;
    MonoTime deadline;
    MonoTime retry_until;     // of kReload
    absl::Status failure;     // of its last attempt
    uint64_t progress = 0;    // Engine::Progress at the last check
    bool superseded = false;  // cancelled; its result is discarded
    bool answered = false;
  };
  struct Outcome {
    election::DbReport report;
    election::EngineDone done;
    absl::Status status;
  };
  static Outcome Execute(engine::Engine* engine, const Job& job);
  static void ExecuteOp(engine::Engine* engine, const Job& job, Outcome* out);

  void Dispatch();
  void Launch(Job job);
  void Finished(uint64_t serial, Outcome outcome);
  void FinishedProbe(const Job& job, election::DbReport report);
  void FinishedOp(const Job& job, election::EngineDone done);
  void FinishedTask(Job job, absl::Status status);
  void ResumePostponed(bool healthy);
  void WatchOverdue(const Job& job, Duration bound);
  void Overdue(uint64_t serial, Duration bound);
  void AddTask(EngineTask task, const std::string& prepared_by, MonoTime deadline,
               std::function<void(absl::Status)> done);
  void Supersede();
  void KeepCancelling();
  void KillViaShim();
  void BoundWait(const election::EngineRequest& op);
  void TickProbe();
  void EvaluateProbe(election::DbReport report, MonoTime ended);
  bool NeedsPulses() const;
  bool MayWaitForDisk() const;
  void Pulse();
  void AwaitPulse();
  void EvaluatePulse(MonoTime began, election::Verdict verdict);
  static bool WritesFiles(const Job& job);
  static bool IsRoutine(const election::EngineRequest& op, const election::EngineRequest& last_follow);
  static bool ExpectsExit(const Job& job);
  static bool MayStart(const Job& job);
  void AnswerOp(const election::EngineRequest& op, bool ok, std::string detail);

  Loop* const loop_;
  Worker* const worker_;
  Worker* const pulse_worker_;
  engine::Engine* const engine_;
  FenceControl* const fence_;
  StorageWatch* const storage_;
  Options options_;
  const Sink sink_;

  std::optional<Job> current_;
  std::optional<Job> next_op_;
  std::deque<Job> tasks_;
  std::deque<Job> postponed_;  // reloads that wait for a probe
  election::EngineRequest last_follow_;
  uint64_t serial_ = 0;
  bool stopped_ = true;
  bool stuck_ = false;
  bool probe_due_ = false;
  TimerId overdue_ = 0;
  TimerId next_probe_ = 0;
  TimerId recancel_ = 0;
  TimerId pulse_late_ = 0;
  bool pulsing_ = false;      // Engine::Pulse has not returned
  uint64_t kill_serial_ = 0;  // id of the Kill sent directly to the shim

  health::Tracker tracker_;
  election::DbReport last_;
  MonoTime restarted_at_;
  ShimFacts shim_;
  // The shim reported that no database process runs, and no job may have started one since.
  bool gone_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ENGINE_RUNNER_H_
