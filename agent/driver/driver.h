// The driver connects the election core to the lock, the database, the shim and the peers. It owns the core's
// state, feeds it events, executes its actions and runs its timer. It decides nothing.
//
// Events are handled one at a time: Step, then its actions in order. Events caused by an action are queued.
// So each request is sent once, and only after the Step that asked for it has returned.
//
//   lock      StoreRunner  -> StoreDone        watch  -> RecordSeen
//   database  EngineRunner -> DbReport, EngineDone
//   fence     FenceControl    -> FenceArmed, exits
//   members   PeerHub      -> PeerReport, FreezeAnswered, PromiseAnswered
//   admin     AdminRequests -> AdminAsked; restart, reload and reinit go to EngineRunner
//
// Thread rules: loop only; other threads go through AgentApi (agent_api.h).
#ifndef MAINSTAY_AGENT_DRIVER_DRIVER_H_
#define MAINSTAY_AGENT_DRIVER_DRIVER_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agent/driver/admin_requests.h"
#include "agent/driver/due_restart.h"
#include "agent/driver/due_upgrade.h"
#include "agent/driver/engine_runner.h"
#include "agent/driver/interfaces.h"
#include "agent/driver/journal.h"
#include "agent/driver/losses.h"
#include "agent/driver/peer_hub.h"
#include "agent/driver/pending_replies.h"
#include "agent/driver/pod_termination.h"
#include "agent/driver/rehearsals.h"
#include "agent/driver/storage_watch.h"
#include "agent/driver/store_runner.h"
#include "agent/driver/timelines.h"
#include "agent/driver/view.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/view_board.h"
#include "agent/runtime/base/worker.h"
#include "lib/election/core.h"
#include "lib/problem/problem.h"

namespace mainstay::agent {

struct DriverOptions {
  std::shared_ptr<const election::Settings> settings;  // with the identity
  Duration heartbeat = std::chrono::milliseconds(500);
  std::map<election::Name, std::string> configured;  // peer addresses by name
  EngineRunner::Options engine;
  std::string engine_name = "fake";
  std::string version;
  std::string node, zone;
  bool upgrade_by_itself = true;  // upgrade.start: auto
  std::string restore_cluster;
  uint16_t sentinel_port = 0;
};

struct DriverParts {
  Loop* loop = nullptr;
  Worker* store_worker = nullptr;
  lease::Store* store = nullptr;
  Worker* engine_worker = nullptr;
  Worker* pulse_worker = nullptr;
  Worker* storage_worker = nullptr;  // null: the storage is not measured
  VolumeProbe volume_probe;
  engine::Engine* engine = nullptr;
  FenceControl* fence = nullptr;
  PeerLink* peers = nullptr;
  NodeWatch* node_watch = nullptr;  // null: none
  RolePublisher* publisher = nullptr;
  metrics::AgentInstruments* instruments = nullptr;
  audit::Log* audit = nullptr;  // null: none
};

class Driver : public FenceSink {
 public:
  Driver(DriverOptions options, const DriverParts& parts, election::PersistentState memory);
  ~Driver() override;
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  void Start();
  // No more probes, heartbeats and steps; open requests are answered.
  void Stop();

  void Handle(election::Event event);

  // FenceSink
  void OnArmed(MonoTime until, election::Epoch epoch) override;
  void OnExit(const DatabaseExit& exit) override;
  void OnShim(const ShimFacts& facts, bool other_shim) override;
  void OnShimEnded() override;

  // Called by AgentApi, on the loop.
  void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done);
  void OnReport(const election::PeerReport& report, const std::function<void(election::PeerReport)>& done);
  void OnFreeze(const election::FreezeAsked& asked, std::function<void(election::FreezeAnswered)> done);
  void OnPromise(const election::PromiseAsked& asked, std::function<void(election::PromiseAnswered)> done);

  // Called by `mainstay reload`; returns "" or the error. If unset, reloads only the engine's parameters.
  void SetReload(std::function<std::string()> reload) { reload_ = std::move(reload); }
  // Why the configuration file was rejected; "" if it is in force.
  void SetRefused(std::string problems);
  void SetRevision(std::string revision, std::string pending);  // as in v1::Status
  bool reloading() const { return reloads_ > 0; }               // the engine has not finished a reload
  // Warnings about settings that are valid but probably mistakes.
  void SetConfigWarnings(std::vector<std::string> doubts) { extras_.doubts = std::move(doubts); }
  // Where each setting was read: "/etc/mainstay.yaml:12" by its path.
  void SetOrigins(std::map<std::string, std::string> origins) { extras_.origins = std::move(origins); }
  void SetSilence(std::vector<std::string> ids) { extras_.silence = std::move(ids); }
  void SetProblems(problem::List problems, const DiskSpace& room);  // ViewExtras::problems
  void SetTags(const election::TagsChanged& tags);                  // as configured
  // Null: no backups.
  void SetBackups(BackupControl* backups) { backups_ = backups; }
  // Replaces the configured members: peer addresses by name.
  void SetConfigured(const std::map<election::Name, std::string>& configured);
  EngineRunner& engine_runner() { return engine_; }
  Journal& journal() { return journal_; }
  ViewBoard& board() { return board_; }
  const election::State& state() const { return state_; }
  // Begins the agent's shutdown; a primary hands over first.
  void Leave();
  // After Leave: whether the handover is complete, or none was needed.
  bool HandedOver() const;
  MonoTime grace_end() const { return grace_end_; }  // until when the handover may wait for a replica

 private:
  void Drain();
  void Take(const election::Event& event);
  void Execute(std::vector<election::Action> actions);
  void Do(election::ReadLock& a);
  void Do(election::CreateLock& a);
  void Do(election::UpdateLock& a);
  void Do(election::ArmFence& a);
  void Do(election::EngineRequest& a);
  void Do(election::SendFreeze& a);
  void Do(election::AnswerFreeze& a);
  void Do(election::SendPromise& a);
  void Do(election::AnswerPromise& a);
  void Do(election::Notify& a);
  void Do(election::Publish& a);
  void Do(election::Decision& a);
  void Do(election::AnswerAdmin& a);

  void BeginAdmin(const rpc::AdminCommand& command);
  bool BeginImportVerb(const rpc::AdminCommand& command, election::AdminAsked asked);
  void AwaitCutover();
  void AnswerCutover(election::AnswerAdmin answer, MonoTime ended);
  void BeginRestore(const rpc::AdminCommand& command);
  void BeginTask(const rpc::AdminCommand& command, EngineTask task);
  void BeginUpgradeVerb(const rpc::AdminCommand& command, election::AdminAsked asked);
  void BeginUpgradeCheck(const std::string& id);
  void BeginUpgrade(const std::string& id);
  std::string UpgradeRefusal() const;
  void UpgradeRehearsed(const std::string& id, bool passed, const std::string& report);
  void NoteUpgradeAnswer(election::AnswerAdmin& answer);
  void CheckDueUpgrade(MonoTime now);
  void AnnounceOpening(election::EngineOp op);
  void NoteOutcome(const election::EngineDone& done);
  void ApplyTags();
  void SetWake(MonoTime wake);
  void PublishView();
  void ObserveBackups();
  void CheckDueRestart(const engine::Details& details, MonoTime now);
  void OnPodEnding(const ShimFacts& facts, bool other_shim);
  void ReportPodWaits(const std::vector<election::Name>& whom);
  void EndPod();
  void UpdateGracePeriod();
  std::vector<election::Name> UnhealthyMembers() const;  // other members that are down or unhealthy
  void ShutDownWhenHandedOver();
  election::PeerReport OwnReport() const;
  election::Epoch EpochNow() const;
  std::vector<election::Name> Others() const;  // the former primary, then the other members

  const DriverOptions options_;
  const DriverParts parts_;
  Journal journal_;
  StoreRunner store_;
  StorageWatch storage_;
  EngineRunner engine_;
  PeerHub peers_;
  AdminRequests admin_;
  PodTermination pod_end_;
  PendingReplies<election::FreezeAnswered> freezes_;
  PendingReplies<election::PromiseAnswered> promises_;
  ViewBoard board_;
  ViewExtras extras_;
  Timelines timelines_;
  Losses losses_{options_.restore_cluster};
  DueRestart due_restart_;
  DueUpgrade due_upgrade_;
  Rehearsals rehearsals_;
  std::string upgrade_id_;  // of the last request for an upgrade that the election got
  bool cutover_ = false;    // of an import; its caller has no answer yet
  std::function<std::string()> reload_;
  int reloads_ = 0;  // that the engine has not finished
  BackupControl* backups_ = nullptr;

  election::State state_;
  election::TagsChanged tags_{options_.settings->self.priority, options_.settings->self.no_failover};
  bool ineligible_ = false;  // as the election was last told
  std::deque<election::Event> events_;
  bool draining_ = false;
  bool running_ = false;
  TimerId wake_timer_ = 0;
  MonoTime wake_at_ = MonoTime::Never();
  int immediate_wakes_ = 0;
  MonoTime armed_until_;  // last deadline sent; resent when the shim reconnects
  election::Epoch armed_epoch_ = 0;
  std::vector<election::Member> members_;  // as last passed to the engine
  MonoTime grace_end_;                     // as last passed to the engine
  bool leaving_ = false;                   // the agent is shutting down
  bool pod_ending_ = false;                // the database's container is terminating
  bool pod_waited_ = false;                // for other members, before it began to stop
  bool pod_end_reported_ = false;          // the end of the handover was logged
  bool shut_down_ = false;                 // the shim was asked to stop the database
  std::string why_;                        // the last decision's sentence
  RoleUpdate news_;                        // as published last
  std::string view_key_;
  MonoTime report_failure_at_;
  MonoTime viewed_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DRIVER_H_
