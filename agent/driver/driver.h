// The driver: owns the core's state, feeds it events, does its actions, keeps its time. It decides nothing.
//
// One event at a time: Step, then its actions in their order, then the next event; events that come out of an
// action wait their turn. So a request leaves only after the Step that asked for it returned, and once.
//
//   lock      StoreRunner  -> StoreDone        watch  -> RecordSeen
//   database  EngineRunner -> DbReport, EngineDone
//   fence     FencePort    -> FenceArmed, exits
//   members   PeerHub      -> PeerReport, FreezeAnswered, PromiseAnswered
//   people    AdminRequests -> AdminAsked; the engine's own verbs (restart, reload, reinit) go to EngineRunner
//
// Thread rules: everything on the loop's thread; AgentApi (agent_api.h) is the door for other threads.
#ifndef MAINSTAY_AGENT_DRIVER_DRIVER_H_
#define MAINSTAY_AGENT_DRIVER_DRIVER_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agent/driver/admin_requests.h"
#include "agent/driver/archive_health.h"
#include "agent/driver/due_restart.h"
#include "agent/driver/dump_health.h"
#include "agent/driver/engine_runner.h"
#include "agent/driver/interfaces.h"
#include "agent/driver/journal.h"
#include "agent/driver/loop.h"
#include "agent/driver/losses.h"
#include "agent/driver/peer_hub.h"
#include "agent/driver/pending_replies.h"
#include "agent/driver/pod_end.h"
#include "agent/driver/store_runner.h"
#include "agent/driver/timelines.h"
#include "agent/driver/view.h"
#include "agent/driver/view_board.h"
#include "agent/driver/worker.h"
#include "lib/election/core.h"

namespace mainstay::agent {

struct DriverOptions {
  std::shared_ptr<const election::Settings> settings;  // with the identity
  Duration heartbeat = std::chrono::milliseconds(500);
  std::map<election::Name, std::string> configured;  // peer addresses by name
  EngineRunner::Options engine;
  std::string engine_name = "fake";
  std::string version;
};

struct DriverParts {
  Loop* loop = nullptr;
  Worker* store_worker = nullptr;
  lease::Store* store = nullptr;
  Worker* engine_worker = nullptr;
  engine::Engine* engine = nullptr;
  FencePort* fence = nullptr;
  PeerLink* peers = nullptr;
  RolePublisher* publisher = nullptr;
  metrics::AgentInstruments* instruments = nullptr;
  audit::Log* audit = nullptr;  // null: none
};

class Driver : public FenceSink {
 public:
  Driver(DriverOptions options, DriverParts parts, election::PersistentState memory);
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

  // Of AgentApi, already on the loop.
  void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done);
  void OnReport(const election::PeerReport& report, const std::function<void(election::PeerReport)>& done);
  void OnFreeze(const election::FreezeAsked& asked, std::function<void(election::FreezeAnswered)> done);
  void OnPromise(const election::PromiseAsked& asked, std::function<void(election::PromiseAnswered)> done);

  // Called for `reload`; empty: the engine's parameters only. Gives "" or what is wrong.
  void SetReload(std::function<std::string()> reload) { reload_ = std::move(reload); }
  // Why the configuration's file is not in force; "" : it is.
  void SetRefused(std::string problems);
  // Settings that are in force, but hardly as they were meant.
  void SetDoubts(std::vector<std::string> doubts) { extras_.doubts = std::move(doubts); }
  // Where each setting was read: "/etc/mainstay.yaml:12" by its path.
  void SetOrigins(std::map<std::string, std::string> origins) { extras_.origins = std::move(origins); }
  void SetDangers(std::vector<std::string> dangers, const DiskSpace& room);
  // What is known of the archive, null while this member does not archive: asked with each view, must be quick.
  void SetArchive(std::function<std::shared_ptr<const rpc::ArchiveView>()> archive) {
    archive_ = std::move(archive);
  }
  // The same of logical dumps.
  void SetDumps(std::function<std::shared_ptr<const rpc::DumpView>()> dumps) { dumps_ = std::move(dumps); }
  // Null: no backups.
  void SetBackups(BackupPort* backups) { backups_ = backups; }
  // Other members that the configuration names from now on: their peer addresses by name.
  void SetConfigured(const std::map<election::Name, std::string>& configured);
  EngineRunner& engine_runner() { return engine_; }
  Journal& journal() { return journal_; }
  ViewBoard& board() { return board_; }
  const election::State& state() const { return state_; }
  // The agent ends: hand over first.
  void Leave();
  // After Leave: nothing is left to hand over.
  bool HandedOver() const;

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
  void BeginRestore(const rpc::AdminCommand& command);
  void BeginTask(const rpc::AdminCommand& command, EngineTask task);
  void NoteOutcome(const election::EngineDone& done);
  void SetWake(MonoTime wake);
  void PublishView();
  void CheckArchive();
  void CheckBackupJobs();
  void CheckDueRestart(const engine::Details& details, MonoTime now);
  void OnPodEnding(const ShimFacts& facts, bool other_shim);
  void ReportPodWaits(const std::vector<election::Name>& whom);
  void EndPod();
  std::vector<election::Name> Unwell() const;  // other members that do not take part
  void ShutDownWhenHandedOver();
  election::Epoch EpochNow() const;
  std::vector<election::Name> Others() const;  // the former primary, then the other members

  const DriverOptions options_;
  const DriverParts parts_;
  Journal journal_;
  StoreRunner store_;
  EngineRunner engine_;
  PeerHub peers_;
  AdminRequests admin_;
  PodEnd pod_end_;
  PendingReplies<election::FreezeAnswered> freezes_;
  PendingReplies<election::PromiseAnswered> promises_;
  ViewBoard board_;
  ViewExtras extras_;
  Timelines timelines_;
  Losses losses_;
  DueRestart due_restart_;
  std::function<std::string()> reload_;
  std::function<std::shared_ptr<const rpc::ArchiveView>()> archive_;
  std::function<std::shared_ptr<const rpc::DumpView>()> dumps_;
  BackupPort* backups_ = nullptr;
  ArchiveWatch archive_watch_;
  DumpWatch dump_watch_;

  election::State state_;
  std::deque<election::Event> events_;
  bool draining_ = false;
  bool running_ = false;
  TimerId wake_timer_ = 0;
  MonoTime wake_at_ = MonoTime::Never();
  int hasty_wakes_ = 0;
  MonoTime armed_until_;  // what the shim was last told, for a shim that reconnects
  election::Epoch armed_epoch_ = 0;
  std::vector<election::Member> members_;  // as the engine was told them
  bool leaving_ = false;                   // the agent ends
  bool pod_ending_ = false;                // the database's container was told to end
  bool pod_end_reported_ = false;          // nothing leads here any more
  bool shut_down_ = false;                 // and the database was told to stop
  std::string why_;                        // the last decision's sentence
  RoleNews news_;                          // as published last
  std::string view_key_;
  MonoTime report_failure_at_;
  MonoTime viewed_at_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DRIVER_H_
