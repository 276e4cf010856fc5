// The engine for Redis 6.2 and later and Valkey: failover, switchover, replication and health probes. It
// talks to the server over the unix socket, controls the process through mainstay-shim and keeps its state in
// files beside the data directory. This class orders the steps of its parts; docs/REDIS.md explains
// every operation.
//
//   absl::StatusOr<std::unique_ptr<RedisEngine>> engine = RedisEngine::Create(options);
//
// The server always starts closed: a replica without a primary that serves no client. Only Promote and Reopen
// open it, under an armed fence, and only the process whose data the election compared. Replicas log in as
// the user of the epoch that they follow, which exists only on the primary of that epoch (names.h).
//
// Thread rules: as engine.h: one thread, except Cancel, Pulse, LastDetails, Members, SetGracePeriod and
// Configure.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_
#define MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/file.h"
#include "lib/engine/common/fence_guard.h"
#include "lib/engine/common/grace_period.h"
#include "lib/engine/common/shim_status.h"
#include "lib/engine/engine.h"
#include "lib/engine/redis/probe.h"

namespace mainstay::engine::redis {

struct RestoredNote;

class RedisEngine : public Engine {
 public:
  // InvalidArgument: the options are not usable. FailedPrecondition: another agent holds this data directory.
  static absl::StatusOr<std::unique_ptr<RedisEngine>> Create(Options options);
  ~RedisEngine() override;

  // Takes effect at the next Reload, except for settings that the server refuses (Details.problems). Any
  // thread. InvalidArgument names the settings that Mainstay itself refuses; nothing changes then.
  absl::Status Configure(Settings settings);
  void AdmitBackups(bool admit) { server_.AdmitBackups(admit); }  // any thread

  election::DbReport Probe(MonoTime deadline) override;
  election::Verdict Pulse(MonoTime deadline) override { return AskPulse(options_, deadline); }
  Details LastDetails() override { return board_.Read(); }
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
  absl::Status FindRestored(const std::string& prepared_by, MonoTime deadline) override;
  absl::StatusOr<std::string> CloneSource(const election::EngineRequest& op, MonoTime deadline) override;
  absl::StatusOr<LogEnd> LeadStandbys(const election::EngineRequest& op, MonoTime deadline) override;
  absl::Status FollowSource(const election::EngineRequest& op, election::SourceFindings* findings,
                            MonoTime deadline) override;
  absl::Status AskSource(const election::EngineRequest& op, election::SourceFindings* findings,
                         MonoTime deadline) override;
  void Members(const std::vector<election::Member>& members) override { board_.SetMembers(members); }
  void SetGracePeriod(MonoTime end) override { grace_.Set(end); }
  void Cancel() override;
  uint64_t Progress() const override { return grace_.polls(); }

 private:
  explicit RedisEngine(Options options);
  void BeginOperation();

  // lifecycle.cc
  absl::Status Start(MonoTime deadline);
  absl::Status StartOnce(bool with_users, MonoTime deadline);
  absl::StatusOr<Info> Launch(bool with_users, bool for_replay, MonoTime deadline);
  absl::Status PrepareFiles(bool with_users, bool for_replay);
  absl::Status EnsureStarted(MonoTime deadline);
  absl::Status CloseToClients(MonoTime deadline);

  // handover.cc
  struct WritePause {
    uint64_t end = 0;  // the position after the last write
    MonoTime until;    // no write runs before this time
  };
  absl::StatusOr<ReplicationFacts> PauseWrites(WritePause* pause, MonoTime deadline);
  absl::StatusOr<bool> ProtectSoleCopy(uint64_t end);
  absl::Status AwaitSuccessor(WritePause* pause);
  absl::StatusOr<LogEnd> HandOver(MonoTime deadline);
  absl::Status SaveSnapshot(MonoTime deadline);
  absl::Status KeepUnreplicated(const Target& target, const absl::StatusOr<Info>& theirs, MonoTime deadline);

  // promote.cc
  absl::StatusOr<Info> OpenForWrites(election::Epoch epoch, bool failing_over, MonoTime deadline);
  absl::Status ClearForBootstrap(MonoTime deadline);
  absl::Status AdmitReplicas(const election::EngineRequest& op, MonoTime deadline);
  absl::StatusOr<LogEnd> Opened(election::Epoch epoch, const Info& info);

  // source.cc
  absl::StatusOr<Info> CheckLeader(MonoTime deadline);
  absl::StatusOr<LogEnd> HandOverStandbys(MonoTime deadline);

  // restore.cc
  absl::Status LoadData(MonoTime deadline);
  absl::StatusOr<RestoredNote> CheckRestored(MonoTime deadline);
  absl::Status SaveAndStop(MonoTime deadline);
  absl::Status PutRestored(DataState next, bool bootstrap, MonoTime deadline);
  absl::Status BootstrapByRestore(const DataState& next, MonoTime deadline);

  // follow.cc
  absl::Status Attach(const Target& target, MonoTime deadline);
  absl::Status ClearForCopy(const Target& target, MonoTime deadline);
  absl::Status TakeDamagedBack(MonoTime deadline);
  absl::Status KillIfHung(const Target& target, MonoTime deadline);
  absl::Status ReplaceDamaged(const Target& target, MonoTime deadline);
  absl::Status StartForCopy(const Target& target, MonoTime deadline);
  absl::Status Resync(const Target& target, const Info& info, bool had_data, MonoTime deadline);

  const Options options_;
  std::optional<FileLock> lock_;
  Canceller canceller_;
  GracePeriod grace_;
  shim::Client shim_;
  ShimStatus shim_status_;
  FenceGuard fence_guard_;
  SettingsGuard guard_;
  StatusBoard board_{options_.member, guard_};
  const Instance instance_{options_, canceller_, shim_, guard_, board_};

  // The parts own all other state, and each uses only those above it.
  Server server_{instance_};
  DataDir dir_{instance_};
  const DataState& data_ = dir_.state();
  SavedPosition position_{instance_, dir_};
  ServerUsers users_{instance_, server_, data_};
  ProbeSession session_{instance_, server_, users_, data_};
  TlsPort tls_port_{instance_, server_};
  TlsCheck tls_{instance_, server_, tls_port_};
  ClientPorts ports_{instance_, server_, tls_};
  MemberLinks links_{instance_, tls_, data_};
  PeerServers peers_{instance_, server_, links_};
  ReplicationLink link_{instance_, server_, position_, users_, session_, peers_, tls_, links_, data_};
  ServerSettings settings_{instance_, server_, dir_, peers_, link_, tls_port_, tls_};
  Upkeep upkeep_{instance_, dir_, users_, link_, settings_};
  LossCounter losses_{instance_, data_};
  Clients clients_{instance_, server_};
  SourceLink source_{instance_, server_, position_, users_, peers_, link_, data_};
  Prober prober_{instance_, server_, dir_,     position_, session_, peers_, link_,  settings_,
                 upkeep_,   losses_, clients_, users_,    source_,  tls_,   links_, ports_};
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_ENGINE_H_
