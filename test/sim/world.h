// A whole cluster inside one thread: agents (the real core), shims, databases, the lock's store and the
// networks between them, driven by one queue of events in simulated time. The same Plan gives the same run,
// to the last bit of `hash`.
//
// What is simulated and what every fault means: world.cc. Units:
// nanoseconds of real (simulated) time unless a value is said to be of a
// member's own clock. Thread rules: one World per thread. With Plan::source, it has a second World as the other
// site (sites.h); other Worlds share nothing.
#ifndef MAINSTAY_TEST_SIM_WORLD_H_
#define MAINSTAY_TEST_SIM_WORLD_H_

#include <array>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/election/core.h"
#include "test/sim/database.h"
#include "test/sim/node.h"
#include "test/sim/plan.h"
#include "test/sim/rng.h"
#include "test/sim/sites.h"
#include "test/sim/upgrade.h"

namespace mainstay::sim {

struct Violation {
  std::string invariant;  // "" = none
  std::string detail;
  int64_t at = 0;
};

struct Stats {
  uint64_t steps = 0, events = 0, opens = 0, acquired = 0, acks = 0, faults = 0, kills = 0, quorum = 0,
           gone = 0;
  // What real servers do, where it mattered: a freeze asked while the log was being replayed, a standby whose
  // log was gone at its primary, one with another history under the same timeline number, older data brought
  // back by a power cut, an opening that the disk did not take.
  uint64_t replaying = 0, recycled = 0, same_number = 0, older_data = 0, full = 0, restored = 0;
  // Between two sites: promotions with proof and with a flag, tokens given back, sites that closed by themselves,
  // rewinds and clones from the source.
  uint64_t proven = 0, flagged = 0, given_back = 0, superseded = 0, rejoined = 0;
  uint64_t contested = 0;  // promotions that were refused because a copy, or a former leader, had the grant
  // Major upgrades that were recorded, replicas that linked their own files, held members that took over.
  uint64_t upgraded = 0, linked = 0, undone = 0;
  // Volumes that came back older, takeovers in async with less than was known, members that kept lost writes.
  uint64_t old_volumes = 0, behind = 0, kept = 0;
  int64_t sim_ns = 0;
  int64_t converge_ns = 0;
  uint64_t hash = 1469598103934665603u;
};

class World {
 public:
  explicit World(const Plan& plan, FILE* trace = nullptr);
  // Runs to the end of the plan or to the first violation.
  void Run(uint64_t max_steps = UINT64_MAX);
  // For benchmarks: what member 0 was started with and every
  // event that it was stepped with (the first life only).
  using Started = std::function<void(int, std::shared_ptr<const election::Settings>,
                                     const election::PersistentState&, MonoTime)>;
  using Stepped = std::function<void(const election::Event&, MonoTime)>;
  void RecordFirstLife(Started started, Stepped stepped) {
    started_ = std::move(started);
    stepped_ = std::move(stepped);
  }
  const Violation& violation() const { return violation_; }
  const Stats& stats() const { return stats_; }
  void PrintStates(FILE* out) const;
  std::string StateText(int m) const;

 private:
  friend class Inspector;
  // ---- world.cc: queue, clocks, agent ----
  World(const Plan& plan, FILE* trace, World* first);
  void Build();
  void RunNext();
  void Push(int64_t t, Ev kind, int m, int n = -1, uint32_t gen = 0, int32_t slot = -1, int64_t x = 0);
  void Dispatch(Item& it);
  bool Defer(const Item& it);
  MonoTime Local(int m, int64_t t) const;
  int64_t Real(int m, MonoTime local) const;
  int32_t Slot(election::Event&& event);
  int Index(const std::string& name) const { return name.size() == 1 ? name[0] - 'a' : -1; }
  void Deliver(int m, election::Event&& event, int64_t delay, uint32_t gen);
  // ---- agent.cc ----
  void StartAgent(int m);
  void StopAgent(int m);
  void Receive(int m, Item& it);
  void StepAgent(int m, const election::Event& event);
  void RunActions(int m);
  bool Trip(int m, const election::Action& action);
  void Execute(int m, election::Action& action);
  void Heartbeat(int m);
  void Probe(int m, uint32_t gen, bool once);
  void ProbeSoon(int m);
  void ProbeNode(int m, const Item& it);
  bool KernelAnswers(int from, int to, bool database_too);
  bool TakeAnswer(int m, const election::Event& event);
  election::DbReport Report(int m);
  void Ask(int m, uint64_t ask, int to, Epoch epoch, bool promise, election::Cause cause);
  void AnswerRpc(int m, int to, election::Event&& event, uint64_t ask);
  void Message(int from, int to, const election::Event& event);
  void AdminReply(int m, const election::AnswerAdmin& a);
  // ---- store.cc ----
  void SendStore(int m, uint64_t id, election::StoreOp op, std::shared_ptr<const Record> record,
                 uint64_t if_version);
  void StoreArrive(int32_t slot);
  election::StoreDone Serve(const StoreCall& call);
  void Commit(int m, std::shared_ptr<const Record> record);
  void NotifyWatchers();
  void DeleteLock();
  void EditLock(uint32_t r);
  void RestoreLock(uint32_t r);
  void CheckCodec(const Record& record);
  // ---- engine.cc ----
  void StartEngine(int m, election::EngineRequest&& op);
  void EngineStage(int m);
  void EngineNext(int m, int64_t delay);
  void EngineFinish(int m, election::EngineDone done);
  void EngineFail(int m, const char* why);
  void EngineLate(int m);
  void EndStop(int m);
  void DoFreeze(int m);
  void DoPromote(int m);
  bool Opens(int m);
  void AwaitOpening(int m);
  void DoReopen(int m);
  void DoSetSync(int m);
  void DoStop(int m);
  // ---- follow.cc ----
  void NewData(int m, uint32_t system, Log log);
  void DoBootstrap(int m);
  void PutRestoredData(int m);
  void DoFollow(int m);
  void Copy(int m, const Database& from);
  void FollowData(int m);
  void EndCopy(int m);
  // ---- source.cc ----
  bool Reaches(int m, int host) const;
  int SourceHost(int m);
  election::SourceReport AskHost(int m, int host) const;
  void PollSource(int m);
  void Attach(int m, int host);
  void StreamLink(int m, uint32_t gen);
  void ReceiveLink(int m);
  bool OtherSiteLacksEnd(int m) const;
  void DoCloneSource(int m);
  void DoLeadStandbys(int m);
  void DoFollowSource(int m);
  void DoDiscard(int m);
  void DoAskSource(int m);
  // ---- sites.cc ----
  void ConfigureSource();
  void NoteDecision(int m, std::string_view row);
  void NoteSite(int m, const Record* before);
  void NoteToken(const election::Site& before);
  void Show(int m);
  void CheckSiteOpens(int m);
  void CheckSiteAckers();
  void CheckDiscard(int m, Log upstream);
  void GiveUpWrites();
  bool Following() const { return record_ != nullptr && record_->site.following; }
  bool GoodFollower(std::string* why) const;
  bool GoodSites(std::string* why) const;
  void Move(election::AdminKind kind, bool accept_loss, bool source_stopped = false);
  void PutSitesRight();
  // ---- copies.cc ----
  World& FirstSite() { return site_ == 0 ? *this : *other_; }
  std::array<World*, 3> AllSites();  // the first, the second and its copy; null where there is none
  int Writer() const { return copied_ ? 2 : site_; }
  void BeginCopy(const Fault& f);
  void CopySecondSite(const Fault& f);
  void NameAsSource(World* site);
  void KeepOneCopy();
  bool CopyStreamsAs(const std::string& id);
  void CheckTokenUse(int m);
  // ---- foreign.cc ----
  bool Foreign() const { return plan_.source == kForeignSource && site_ == 0; }
  void OpenForeign(Log from, bool branch);
  void StopForeign(bool clean);
  void BeginForeign(const Fault& f);
  void PutForeignRight();
  // ---- upgrade.cc ----
  void DoUpgrade(int m);
  void DoSwapUpgraded(int m);
  void FollowOtherVersion(int m);
  void ReplaceData(int m, const Database& leader);
  void NoteUpgrade(int m);
  bool MayOpenOtherData(int m) const;
  void CheckVersionOpens(int m);
  void BeginUpgradeRequest(const Fault& f);
  void PutUpgradeRight();
  // ---- shim.cc ----
  bool EngineArmed(int m);
  void ShimArm(int m, int64_t until_local, Epoch epoch);
  void ShimTimer(int m, uint32_t gen);
  // ---- database.cc ----
  SyncConfig MakeConfig(const election::EngineRequest& op) const;
  void StartDb(int m);
  void CloseDb(int m);
  void KillDb(int m, bool unasked);
  void BeginOpening(int m, Epoch epoch, const SyncConfig& cfg, bool branch);
  void GoOnOpening(int m, uint32_t gen);
  void OpenDb(int m, Epoch epoch, const SyncConfig& cfg);
  void ChangeConfig(int m, const SyncConfig& cfg);
  void Settle(int m, int n, uint32_t gen);
  void CheckSettled(int m);
  bool OldCounts(int p) const;
  void Write(int m, uint32_t gen);
  void SendWal(int m, int n);
  void WalArrive(int m, Item& it);
  void WalReply(int m, Item& it);
  bool Accepts(int p, int s);
  void Connect(int m, uint32_t gen);
  void CloseRx(int m, bool tell);
  void CloseTx(int m, int n);
  void WalClosed(Item& it);
  void RxCheck(int m, uint32_t gen);
  void TxCheck(int m, int n, uint32_t gen);
  bool Counts(int p, int s, const SyncConfig& cfg) const;
  bool CouldFlush(int p, int s, const SyncConfig& cfg) const;
  bool CanAck(int p, const SyncConfig& cfg) const;
  bool CanAck(int p) const;
  void Release(int p, const SyncConfig& cfg);
  void Acknowledge(int p, uint64_t upto);
  bool DbUp(int m) const { return nodes_[m].node_up && nodes_[m].db.running; }
  int64_t WalDelay(int a, int b);
  // ---- storage.cc ----
  void Replay(int m);
  void BeginReplay(int m);
  uint64_t ToReplay(int m);
  int64_t ReplayTime(uint64_t units) const;
  uint64_t ReportedEnd(int m);
  bool HasLogFrom(int p, uint64_t end) const;
  OlderData KeepOlder(int m) const;
  bool OlderDataAreBack(int m);
  void LoseData(int m);
  void ForgetData(int m);
  void NoteFullDisks();
  void CheckTurns();
  bool DiskFull(int m);
  bool SavePersistentState(int m, const election::PersistentState& memory);
  void CutPower(const Fault& f);
  // ---- snapshots.cc ----
  void TakeSnapshots();
  void RestoreSnapshots(const Fault& f, int m);
  uint64_t AcknowledgedPart(int m, Log head) const;
  void CheckTakeover(int m, std::string_view row);
  void NoteRecordAfterSnapshot(int m, const Record* before, bool acquired);
  void CheckOverwrite(int m, int leader);
  void PutSnapshotsRight();
  // ---- faults.cc ----
  void Strike(int index);
  void Begin(const Fault& f, int m, int n);
  void BeginMember(const Fault& f, int m, int64_t dur);
  void BeginNet(const Fault& f, int m, int n);
  void ChangeLink(const Fault& f, int m, int by);
  static int FullOn(const Fault& f, int m, int member);
  void End(const Fault& f, int m, int n);
  int Resolve(const Fault& f) const;
  void Pause(int m, int what, int64_t ns);
  void Resume(int m, int what);
  void KillNode(int m);
  void LoseDisk(int m);
  void ReviveNode(int m);
  void Reached(Moment moment, int m);
  void StrikeArmed(Moment moment, int m);
  int Primary() const;
  bool CutAgent(int a, int b) const { return cut_agent_[a][b] > 0 || !nodes_[b].node_up; }
  bool CutDb(int a, int b) const { return cut_db_[a][b] > 0; }
  // ---- admin.cc ----
  void Admin(int m, election::AdminAsked asked);
  void BeginAdmin(const Fault& f, int m);
  void PutRight();
  // ---- invariants.cc ----
  void Fail(const char* invariant, std::string detail);
  void CheckAckers();
  bool PastDeadline(int m) const;
  void CheckStep(int m, const election::Event& event, Epoch open_before, bool lead_before,
                 MonoTime permit_before);
  void CheckOpen(int m);
  void CheckPassedOver(int m, Epoch epoch);
  Epoch Term(int m) const;
  void CheckHeads(int m, const char* when);
  void CheckSets(const char* when);
  void CheckEngine(int m, const election::EngineRequest& op);
  bool Protected(Epoch epoch) const;
  // ---- standbys.cc ----
  int64_t Lease() const;
  void Disturb(const Fault& f, int m);
  void NoteFenceKill(int m);
  void CheckAlone(int p, const SyncConfig& cfg);
  Record AsRead(int m) const;
  // ---- liveness.cc ----
  void HealAll();
  void CheckLive();
  bool MayGoOnWithout(uint32_t gone) const;
  bool KillForGood();
  bool Good(std::string* why) const;
  // ---- trace.cc ----
  void Trace(int m, const char* format, ...) __attribute__((format(printf, 3, 4)));
  void TraceAction(int m, const election::Action& a);
  void TraceEvent(int m, const election::Event& e);
  void Mix(uint64_t x) { stats_.hash = (stats_.hash ^ x) * 1099511628211u; }

  Started started_;
  Stepped stepped_;
  Plan plan_;
  FILE* trace_ = nullptr;
  int64_t now_ = 0;
  uint64_t seq_ = 0;
  bool tell_write_[kMaxNodes] = {};
  bool done_ = false, live_phase_ = false, dirty_ = false;
  uint32_t gone_ = 0;  // members that never come back
  int64_t live_since_ = 0, live_bound_ = 0, good_since_ = -1;
  std::vector<Item> queue_;
  std::deque<election::Event> pool_;
  std::vector<int32_t> pool_free_;
  std::vector<StoreCall> calls_;
  std::vector<int32_t> calls_free_;
  std::vector<Node> nodes_;
  Rng net_, store_, eng_, db_, fault_, disk_, syn_;
  std::shared_ptr<Sites> sites_;
  Branches& logs_;
  // the other site
  int site_ = 0;
  World* other_ = nullptr;
  std::shared_ptr<World> second_, copy_;  // of the first site; its `other_` is one of them
  bool copied_ = false;
  struct TokenInfo {
    Epoch since = 0;    // of the demotion
    Epoch granted = 0;  // Site::since of its first grant
  };
  std::map<int64_t, TokenInfo> tokens_;  // by turn
  bool has_source_ = false;
  int cut_link_[kMaxNodes] = {}, link_slow_ = 0;  // between these members and the other site
  std::map<Epoch, uint32_t> demoted_with_;        // the members, by Site::since
  int last_opened_ = -1;
  bool loss_accepted_ = false;  // by `demote`, since the last opening
  Log acked_;                   // by the database that was opened last
  Log kept_;                    // of that, what the site had when it began to follow (X3)
  Upgrades upgrades_;
  // the store
  bool present_ = false, damaged_ = false;
  std::shared_ptr<const Record> record_;
  uint64_t version_ = 0, next_version_ = 0;
  std::vector<std::shared_ptr<const Record>> past_;
  int store_down_ = 0, store_slow_ = 0;
  int cut_store_[kMaxNodes][2] = {};  // 0: requests, 1: answers
  int store_mute_[kMaxNodes] = {}, store_zombie_[kMaxNodes] = {}, watch_broken_[kMaxNodes] = {};
  // the networks
  int cut_agent_[kMaxNodes][kMaxNodes] = {}, cut_db_[kMaxNodes][kMaxNodes] = {};
  int net_bad_ = 0, wal_slow_[kMaxNodes] = {}, engine_bad_[kMaxNodes] = {};
  int replay_held_[kMaxNodes] = {}, disk_full_[kMaxNodes] = {};
  int64_t all_full_since_ = -1;  // no disk has space
  int64_t all_full_takes_ = 0;   // how often the lock was taken since
  // faults
  std::vector<int8_t> struck_, struck_n_;
  std::vector<int> armed_;
  int wiped_ = -1;
  uint32_t fenced_ = 0;
  uint32_t next_nonce_ = 1, next_admin_ = 1;
  // what must hold
  struct EpochInfo {
    int8_t owner = -1;         // the first member that armed its fence with it
    uint32_t owner_gen = 0;    // that member's agent
    bool record_lost = false;  // the lock was deleted or edited since
    uint32_t writers = 0;      // members whose record of it the store accepted, one bit each
    bool known = false;
    election::Durability durability{};
    int32_t branch = 0;  // of the log that was opened under it; 0: none
  };
  std::vector<EpochInfo> epochs_;
  EpochInfo& Info(Epoch e);
  Epoch top_epoch_ = 0;
  std::vector<Log> heads_;       // acknowledged under guarded or strict: the newest of each branch
  int64_t forced_until_ = -1;    // an administrator accepted losses
  int64_t late_at_ = -kForever;  // when a create landed whose sender had given it up, and whose it was
  int late_by_ = -1;
  Epoch restored_ = 0;  // epochs below were in use when somebody put an old lock back by hand
  Epoch floor_ = 0;     // acknowledgements of older epochs were given up (async takeover, forced failover)
  Log final_;           // the log of the member that last released the lock with its end
  uint32_t went_back_ = 0;  // members whose volumes came back older and still lack an acknowledged write
  bool restored_volumes_ = false;
  Epoch restored_term_ = 0;  // of the last restore in place of in-memory data
  Log orphaned_;             // acknowledged, and lost by the holder itself while those who have it were away
  Violation violation_;
  Stats stats_;
  int64_t heartbeat_ = 0, probe_ = 0, store_timeout_ = 0, rpc_timeout_ = 0;
};

}  // namespace mainstay::sim

#endif  // MAINSTAY_TEST_SIM_WORLD_H_
