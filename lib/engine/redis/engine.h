// The engine for Redis 6.2 and later and Valkey: failover, switchover, replication and health probes. It
// talks to the server over the unix socket, controls the process through mainstay-shim and keeps its state in
// files beside the data directory. docs/REDIS.md explains every operation.
//
//   absl::StatusOr<std::unique_ptr<RedisEngine>> engine = RedisEngine::Create(options);
//
// The server always starts closed: a replica without a primary that serves no client. Only Promote and Reopen
// open it, under an armed fence, and only the process whose data the election compared. Replicas log in as
// the user of the epoch that they follow, which exists only on the primary of that epoch (names.h).
//
// Thread rules: as engine.h: one thread, except Cancel, LastDetails, Members and Configure.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_
#define MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/file.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/common/fence_guard.h"
#include "lib/engine/common/former_primary.h"
#include "lib/engine/common/loss_history.h"
#include "lib/engine/common/shim_status.h"
#include "lib/engine/engine.h"
#include "lib/engine/host_port.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/conf/options.h"
#include "lib/engine/redis/conf/settings_guard.h"
#include "lib/engine/redis/conf/users.h"
#include "lib/engine/redis/connection.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/data/lost_writes.h"
#include "lib/engine/redis/info/info.h"
#include "lib/engine/redis/info/memory_budget.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/info/symptoms.h"
#include "lib/shim/client.h"

namespace mainstay::engine::redis {

class RedisEngine : public Engine {
 public:
  // InvalidArgument: the options are not usable. FailedPrecondition: another agent holds this data directory.
  static absl::StatusOr<std::unique_ptr<RedisEngine>> Create(Options options);
  ~RedisEngine() override;

  // Takes effect at the next Reload, except for settings that the server refuses (Details.problems). Any
  // thread. InvalidArgument names the settings that Mainstay itself refuses; nothing changes then.
  absl::Status Configure(Settings settings);

  election::DbReport Probe(MonoTime deadline) override;
  Details LastDetails() override;
  absl::StatusOr<election::PersistentState> LoadPersistentState() override;
  absl::Status SavePersistentState(const election::PersistentState& memory) override;
  absl::StatusOr<std::string> Bootstrap(MonoTime deadline) override;
  absl::Status Follow(const election::Member& leader, election::Epoch epoch, const std::string& cluster_id,
                      MonoTime deadline) override;
  absl::StatusOr<LogEnd> Freeze(const election::PersistentState& memory, MonoTime deadline) override;
  absl::StatusOr<LogEnd> Promote(const election::EngineRequest& op, MonoTime deadline) override;
  absl::StatusOr<LogEnd> Reopen(const election::EngineRequest& op, MonoTime deadline) override;
  absl::StatusOr<LogEnd> SetSync(const election::EngineRequest& op, MonoTime deadline) override;
  absl::StatusOr<LogEnd> Stop(MonoTime deadline) override;
  absl::Status Kill(MonoTime deadline) override;
  absl::Status Checkpoint(MonoTime deadline) override;
  absl::Status Reload(MonoTime deadline) override;
  absl::Status Restart(MonoTime deadline) override;
  absl::Status Reinit(MonoTime deadline) override;
  void Members(const std::vector<election::Member>& members) override;
  void Cancel() override;

 private:
  struct Target {  // the primary to follow
    election::Name name;
    HostPort address;
    std::string address_text;
    election::Epoch epoch = 0;
    std::string cluster_id;
  };

  explicit RedisEngine(Options options);

  // engine.cc: helpers for all operations
  void BeginOperation();
  void SetActivity(std::string activity);  // shown in status; "": idle
  Settings ActiveSettings();
  std::string ServerCertificate();
  Details Describe(const Info& info, const Reply& written);
  std::vector<election::Member> Peers();
  bool IsKnownProcess(const Info& info) const;  // the one that holds the data as the election knows them
  bool Alone() const;                           // no other member is known
  election::Name NameOf(const std::string& host, int64_t port);

  // files.cc
  absl::Status LoadDataState();  // reads the file once; a damaged file stays an error
  absl::Status SaveDataState(const DataState& held);
  struct DiskContent {  // the files in the data directory
    FileChoice choice;
    DataPosition reach;  // of the chosen file, at least
    AofFiles aof;
  };
  DiskContent InspectFiles();
  absl::Status CheckWriter();
  // Prepares a start. Unless `with_users`, the clients' users are created later, on the running server.
  absl::Status PrepareFiles(const DiskContent& saved, bool with_users);
  absl::Status WriteUsers(AclUsers users);
  void CleanUp();
  std::vector<std::string> DataFiles();  // names in the data directory
  void RemoveData();
  // Moves the data files into a subfolder of the data directory, and back. Only while no server runs.
  absl::Status PutAside(const std::string& folder);
  absl::Status PutBack(const std::string& folder);
  void RemoveFolder(const std::string& folder);

  // damaged_files.cc: files that the server cannot load, kept until a resync has replaced them
  absl::Status FindDamaged();
  absl::Status PutDamagedAside();
  absl::Status TakeDamagedBack(MonoTime deadline);
  void DropDamaged();    // the copy is complete
  void ForgetDamaged();  // stops reporting them, but keeps the files
  absl::Status ReplaceDamaged(const Target& target, MonoTime deadline);
  absl::Status StartForCopy(const Target& target, MonoTime deadline);

  // prior_data.cc: data that existed before this member joined a cluster
  void SeePriorData(bool running);
  std::string PriorHistory() const;
  absl::Status PutPriorAside();
  absl::Status ClearForCopy(const Target& target, MonoTime deadline);
  void SeeOldFolders();
  void RescanFolders();

  // server.cc: the local server
  absl::StatusOr<Endpoint> Own() const;
  absl::Status Control(MonoTime deadline);  // connects control_ if necessary
  absl::StatusOr<std::vector<Reply>> AskAll(const std::vector<Command>& commands, MonoTime deadline);
  absl::StatusOr<Reply> Ask(const Command& command, MonoTime deadline);
  absl::StatusOr<Info> FetchInfo(MonoTime deadline, const char* section = nullptr);
  absl::StatusOr<Info> Ready(MonoTime deadline);  // waits until the data are loaded
  absl::Status Start(MonoTime deadline);
  absl::Status StartOnce(bool with_users, MonoTime deadline);
  absl::Status EnsureStarted(MonoTime deadline);
  absl::Status Detach(MonoTime deadline);  // makes it a replica without a primary
  absl::Status KeepReplicationUser(election::Epoch epoch, MonoTime deadline);  // 0: delete all of them
  absl::StatusOr<std::string> SyncRule(MonoTime deadline);
  absl::Status UpdateSyncRule(MonoTime deadline);
  absl::Status Disarm(MonoTime deadline);
  absl::Status StopProcess(MonoTime deadline);
  absl::Status Fence(MonoTime deadline);

  // clients.cc
  absl::Status CutClients(MonoTime deadline);
  absl::StatusOr<int64_t> CutSessions(const std::vector<int64_t>& ids, MonoTime deadline);
  absl::StatusOr<int64_t> CutNewcomers(MonoTime deadline);
  absl::Status CutWriters(MonoTime deadline);
  void SendClientsAway(const Info& info, const Reply& written, MonoTime deadline);

  // promote.cc
  absl::Status AdmitReplicas(election::Epoch epoch, MonoTime deadline);
  absl::StatusOr<LogEnd> Opened(election::Epoch epoch, const Info& info);
  absl::StatusOr<uint64_t> Drain(MonoTime deadline);
  absl::Status KeepMinReplicas(MonoTime deadline);
  absl::StatusOr<Info> OpenForWrites(election::Epoch epoch, bool failing_over, MonoTime deadline);

  // peer_servers.cc: other members' servers
  absl::Status AwaitPrimary(const Target& target, MonoTime deadline);
  absl::StatusOr<Info> AskMember(const HostPort& address, MonoTime deadline);
  void CountLost(const Target& target, const Info& own, bool had_data, MonoTime deadline);
  void ReportLoss(Loss loss, const Target& target, const Info& own, const Info& theirs);
  void DialReplicas(const ReplicationFacts& facts, MonoTime deadline);
  absl::Status AwaitReplicas(uint64_t offset, MonoTime deadline);
  void FindSuccessor(const election::DbReport& report, MonoTime deadline);

  // follow.cc
  absl::Status Attach(const Target& target, MonoTime deadline);
  absl::Status AwaitSync(const Target& target, bool had_data, MonoTime deadline);
  bool AttachedTo(const Target& target, const Info& info, MonoTime deadline);
  void NoteLastTerm();
  bool IsQueuedForResync(const Target& target, MonoTime deadline);
  absl::Status Commit(const Info& info, const std::function<void(DataState*)>& change);

  // silence.cc: a server that gives the probe no INFO
  absl::StatusOr<std::vector<Reply>> AskProbe(MonoTime deadline, bool* late);
  absl::StatusOr<std::vector<Reply>> ProbeReplies(const shim::State& state, MonoTime deadline,
                                                  election::DbReport* report);
  void ReportNoAnswer(const absl::Status& status, std::string alive, const shim::State& state,
                      election::DbReport* report);
  void RepeatLastReport(const shim::State& state, election::DbReport* report);
  void AdoptSilentPrimary(const shim::State& state);
  void NoteOpen(uint64_t position);  // for RepeatLastReport, until a probe is answered
  bool Computes(const shim::State& before);
  absl::Status CheckAnswers(MonoTime deadline);

  // upkeep.cc: changes that others made in the server
  void Upkeep(const Info& info, const shim::State& state, MonoTime deadline);
  absl::Status KeepUsers(bool leads, MonoTime deadline);
  absl::Status SetOwnUser(const std::string& name, const AclRules& rules, MonoTime deadline);
  void RestoreAgentUser(MonoTime deadline);
  NamedValues OwnParameters(bool leads);
  absl::Status CompareParameters(const NamedValues& own, MonoTime deadline);  // and mends `own`
  bool IsDiverted(const ReplicationFacts& r) const;

  // memory.cc
  MemoryBudget Budget();
  absl::Status SetBuffers(MonoTime deadline);
  void NoteMaxmemory(const MemoryBudget& budget, const Info& info, MonoTime deadline);
  absl::Status KeepMaxmemory(Info* info, MonoTime deadline);  // updates the maxmemory in `info`

  // probe.cc
  void ProbeStopped(const shim::State& state, election::DbReport* report);
  void ProbeRunning(const shim::State& state, MonoTime deadline, election::DbReport* report);
  Details ReadRole(const Info& info, const std::vector<Reply>& replies, MonoTime deadline,
                   election::DbReport* report);
  void ReadPrimary(const Info& info, const Reply& written, election::DbReport* report, Details* details);
  void ReadReplica(const Info& info, const Reply& user, election::DbReport* report);
  void Keep(const DataState& next);
  void KeepFloor(const Info& info);
  void KeepMarks(const Info& info, MonoTime deadline);
  void KeepReachOfFiles(const Info& info);
  void KeepAof(const Info& info, MonoTime deadline);
  AofAge AgeOfFiles(const Info& info);
  void NoteFiles(const Info& info, DataState* next);  // records the AOF's current position
  void Identify(election::DbReport* report) const;
  // Includes what was appended to the AOF since its position was recorded.
  DataAssessment AssessSaved(const Info& info) const;
  DataAssessment Assess(const Info& info) const;

  // settings.cc: applies parameters and ACL users, except those that the server refuses
  struct Users {
    AclUsers wanted;
    // By user name: the location of its line, and its rules as written.
    std::map<std::string, std::pair<std::string, AclRules>> typed;
    std::vector<std::string> problems;
  };
  absl::Status TrySettings(MonoTime deadline);  // validates them with the server's parser
  absl::Status ApplySettings(MonoTime deadline);
  Exposure ExposureOf(const Settings& settings, const ServerVersion& server) const;
  Users WantedUsers(const AclUsers& former, const ServerVersion& server) const;
  AclUsers AcceptedUsers() const;  // with the rules that a server last accepted
  AclUsers ProvenUsers() const;
  absl::Status ApplyUsers(MonoTime deadline);
  absl::Status SetParameter(const std::string& name, const std::string& value, MonoTime deadline);
  absl::Status ReviewSettings(MonoTime deadline);
  void KeepSettings(MonoTime deadline);       // ReviewSettings, if it is due
  std::vector<std::string> Refused() const;   // settings that the server refused
  std::vector<std::string> Problems() const;  // Refused(), plus harmful settings

  // lifecycle.cc
  absl::StatusOr<Info> FetchInfoKillingScripts(MonoTime deadline);
  absl::StatusOr<LogEnd> HandOver(MonoTime deadline);
  void NoteClosed();

  const Options options_;
  std::optional<FileLock> lock_;
  Canceller canceller_;
  shim::Client shim_;
  Connection control_;                                           // for operations
  Connection probe_;                                             // reserved for probes
  std::map<std::string, std::unique_ptr<Connection>> replicas_;  // for a handover, by "host:port"

  DataState data_;
  bool data_known_ = false;
  std::optional<DataState> damaged_;  // state of the files in kDamagedFolder, while a resync replaces them
  uint64_t replicas_had_ = 0;         // highest position that a replica acknowledged in this term
  std::string frozen_run_;            // run_id of the process whose position the last Freeze returned
  FenceGuard fence_guard_;
  ShimStatus shim_status_;
  SettingsGuard guard_;
  ServerVersion server_version_;  // of the program that is started next
  ServerVersion running_;         // of the server that answered last
  bool reviewed_ = false;         // the configuration was applied to the running server
  MonoTime next_review_;
  bool answered_ = false;          // the process that was started last has answered
  std::optional<AclUsers> users_;  // as last sent to the server
  std::optional<std::map<std::string, std::string>> in_force_;  // parameters, as last sent to the server
  bool silent_ = false;                                         // the last probe timed out
  MonoTime silent_since_;         // the last sign of life other than CPU time; the distant past: it answers
  uint32_t accepted_starts_ = 0;  // the shim's start count when a probe was last answered
  election::DbReport last_;       // of the last probe that was answered
  uint64_t floor_seen_ = 0;       // candidate for the next DataState::floor
  std::optional<AofMark> aof_seen_;  // the AOF's length at floor_seen_; nullopt: the AOF was not current
  std::optional<LocatedMark> mark_;  // last position mark in the AOF of a stopped server
  int64_t mark_looked_for_ = -1;     // the AOF's mtime when mark_ was searched
  int64_t changes_at_mark_ = -1;     // rdb_changes_since_last_save after the last mark written here
  // Time of the last save, and the position seen since.
  std::optional<std::pair<int64_t, DataPosition>> before_save_;
  MonoTime floor_seen_at_;
  int64_t floor_seen_ms_ = 0;
  bool floor_keys_ = false;
  MonoTime keys_noted_at_;
  LostWrites lost_writes_;    // of this member's last term, until its loss is reported
  bool handed_over_ = false;  // this member's last term ended in a clean handover
  struct Closed {
    uint64_t at = 0;
    bool handed_over = false;
  };
  std::optional<Closed> closed_;  // the end of that term, until NoteClosed() saves it
  std::string counted_;           // "replid:offset" of the last reported loss, to report it only once
  LossHistory losses_;
  FormerPrimary former_primary_;
  MonoTime next_old_look_;
  int64_t refused_writes_ = 0;  // the server's count of READONLY errors after the last probe
  Symptoms symptoms_;
  SaveFailure save_failure_;

  // What this agent gave the running server.
  std::optional<std::string> upstream_;   // "host:port" to follow; "": primary; nullopt: unknown
  std::string link_password_;             // masterauth; "": unknown
  std::optional<NamedValues> own_users_;  // as the server listed them then; nullopt: to be set again
  ConfigDrift config_drift_;
  UserDrift user_drift_;
  std::vector<std::string> drift_problems_;
  MonoTime next_upkeep_, next_restore_;
  int upkeep_failures_ = 0;                  // in a row
  int64_t connected_replicas_ = 0;           // at the last probe
  std::optional<int64_t> maxmemory_chosen_;  // the derived one, or 0 if the data are too large for it
  bool maxmemory_asked_ = false;             // the primary has told its own
  MonoTime next_maxmemory_ask_;
  std::string buffers_logged_;

  mutable std::mutex mutex_;  // guards what follows
  std::vector<std::string> user_problems_;
  std::string alone_;                     // why members on other machines could not join
  std::string exposed_;                   // WhyExposed()
  std::string prior_data_;                // warning about pre-existing data; "": there are none
  std::vector<std::string> old_folders_;  // a warning for each folder of old or damaged data
  std::vector<election::Member> peers_;
  Details details_;
  std::vector<std::string> pending_restart_;
  std::string certificate_;
  MonoTime next_certificate_;
  std::string activity_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_
