// Helpers shared by the files of the election core. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_CORE_INTERNAL_H_
#define MAINSTAY_LIB_ELECTION_CORE_INTERNAL_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/election/action.h"
#include "lib/election/core.h"
#include "lib/election/injected_bug.h"
#include "lib/election/state.h"
#include "lib/election/table.h"

namespace mainstay::election {

struct TakeoverDecision {
  enum Choice : uint8_t { kWait, kTake, kYield, kBlocked } choice = kWait;
  Name best;
  std::string why;
  bool behind = false;  // kTake in `async`: with less than is known to exist
};

struct Context {
  State& s;
  MonoTime now;
  std::vector<Action>& out;
  std::string facts;  // of the row that fires, for its Decision
  // Cached result of DecideTakeover(), which several rows use. Reset whenever a row fires.
  mutable std::optional<TakeoverDecision> decision;

  const Settings& set() const { return *s.set; }
};

// ---- facts (facts.cc) ----
bool StoreIdle(const State& s);
bool EngineIdle(const State& s);
bool Present(const State& s);                  // the lock existed and was valid when last seen
bool ViewMine(const State& s);                 // the record names this incarnation
bool Permitted(const State& s, MonoTime now);  // holds the lock, and its permission is valid
// When a holder that cannot renew gives up: normally at the end of its permission. With in-memory data (Redis
// without files) it is a quarter of the fence earlier, because the shim's kill would lose the data and
// closing the server does not.
MonoTime GiveUpAt(const State& s);
bool SyncMode(const State& s);        // guarded or strict in force
bool QuorumTakeover(const State& s);  // the present record allows one: freezing voters stops its holder
// A primary that was reopened in place keeps its lineage, so that its standbys' data still count. When
// positions are compared, its own data count as belonging to its last term.
Epoch DataLineage(const PersistentState& m);
Position OwnPosition(const State& s);
const Peer* FindPeer(const State& s, const Name& name);
bool PeerFresh(const State& s, const Peer& p, MonoTime now);
bool OnLineage(const State& s, const Position& p);       // rule S6: on the recorded term's own log
bool NoDataToKeep(const State& s);                       // the local data hold no acknowledged write
std::optional<Epoch> FirstEpochOfTerm(const Record& r);  // its holder may have raised the epoch since
bool ReplacesLowerEpoch(const State& s);   // a bare election found the lock recreated with a lower epoch
inline constexpr Epoch kEpochBlock = 256;  // skipped where epochs may have been used unseen
Epoch LostEpoch(const State& s);           // for a recreated record, whose last epoch may be unknown
bool EpochsSkipped(const State& s);   // without a sync set: a later epoch is known than the record's next
Epoch NextEpoch(const State& s);      // for the holder's next term
bool FencePersisted(const State& s);  // durable, so that it may be acted on
bool Chosen(const State& s);          // the lock was handed over to this member
MonoTime StreamAt(const State& s);
Duration LeaseWait(const State& s);  // L: the longer of the own and the record's
size_t FailedOpenings(const State& s, const Name& name);
int32_t RecordK(const Record& r);  // how many standbys acknowledge, as the record has it
// Among members with equally long logs, one with this much more to replay than another opens seconds later.
// Such a difference outweighs the configured priority; a smaller one does not.
inline constexpr uint64_t kReplaySlack = uint64_t{256} << 20;
std::string Seconds(Duration d);
void Insert(std::vector<Name>* names, const Name& name);
bool Contains(const std::vector<Name>& names, const Name& name);

// ---- effects (effects.cc) ----
void SetPhase(Context& c, Phase phase);  // also begins and ends the phases' parts of the state
void SendRead(Context& c);
Member ReportedMember(const State& s, const PeerReport& report);  // its entry in the next record
Record NextRecord(const Context& c);      // the view with renewal + 1 and the members as last reported
Record NewTerm(Context& c, Epoch epoch);  // NextRecord under that epoch, without voters
void Write(Context& c, Record next, Purpose purpose);
// Enters kAcquiring with the write of `next`. `in_place`: see Opening.
void Acquire(Context& c, Record next, bool in_place);
void StartEngine(Context& c, EngineRequest op);
void StartEngine(Context& c, EngineOp op, Epoch epoch);
void StartKill(Context& c);
void Remember(Context& c, const Record& record);  // copies from `record` to the persistent state
void Grant(Context& c, MonoTime sent_at);  // an acknowledged write of the holder extends its permission
bool SecondCluster(const Context& c);      // rows_open.cc
void LoseLead(Context& c);
void FinishAdminRequest(Context& c, AdminStatus status, std::string message);
std::string SwitchoverWaitsFor(const Context& c);  // "": nothing, or no switchover is pending
// Back-off: settings.retry, doubled with each failure up to 16 times it, and never more than `at_most`.
void Retry(Context& c, MonoTime* at, int failures, Duration at_most = std::chrono::minutes(1));

// ---- events into facts (ingest.cc, ingest_database.cc, ingest_peers.cc, ingest_admin.cc) ----
void Ingest(Context& c, const Event& event);
void IngestDb(Context& c, const DbReport& e);
void IngestEngine(Context& c, const EngineDone& e);
void IngestFreezeAsked(Context& c, const FreezeAsked& e);
void IngestFreezeAnswered(Context& c, const FreezeAnswered& e);
void IngestPromiseAsked(Context& c, const PromiseAsked& e);
void IngestPromiseAnswered(Context& c, const PromiseAnswered& e);
void IngestPeer(Context& c, const PeerReport& e);
void IngestAdmin(Context& c, const AdminAsked& e);
// `to_replay` is set if the freeze failed because log was left to replay (EngineDone::to_replay).
void AnswerFreezeWaiters(Context& c, bool ok, const std::string& why, uint64_t to_replay = 0);

// ---- the sync set (sync.cc), rules S1-S4 ----
struct SyncStep {
  enum Kind : uint8_t { kNothing, kDatabase, kRecord } kind = kNothing;
  SyncNames names;           // kDatabase
  std::vector<Name> voters;  // kRecord
  int32_t freeze = 0;
  Durability durability = Durability::kGuarded;
};
// Until then a primary that has just opened or restarted waits for its standbys.
MonoTime AttachDeadline(const State& s);
bool SafeSets(int32_t k, int32_t q, const std::vector<Name>& voters, const std::vector<Name>& names);
SyncStep NextSyncStep(const State& s, MonoTime now);
bool VotersSettled(const State& s,
                   const Record& r);    // all have caught up, and know that they stream in this term
SyncNames OpeningSync(const State& s);  // the sync set that a database is opened with
std::vector<Member> SyncPeers(const State& s);
// Changes whenever the database's standby names must be set again:
// they contain the epoch and each standby's data identity.
std::string SyncKey(const Name& self, Epoch epoch, const SyncNames& sync, const std::vector<Member>& members);

// ---- the first standbys of a term (term_start.cc), rule S8 ----
inline constexpr char kShutdownRequest[] = "shutdown";  // as Pending::id
// Give `r`, which begins a term, its voters: the members that the attempt has frozen or that handed over; or, if the
// holder stays, those that streamed. None of these may have more than `offset`.
void NameFrozenVoters(const Context& c, Record* r);
void NameStreamingVoters(const Context& c, uint64_t offset, Record* r);
// For a database that opens without voters: members whose logs are not known, but which may attach at once.
SyncNames RunningStandbys(const Context& c);
void EndTermStart(const State& s, Record* r);  // by a holder that has opened
MonoTime StandbysAwaitedUntil(const State& s, MonoTime now);
bool VoterCounts(const State& s, const Name& name, const Position& p);  // a voter, on the holder's log (S6)
bool HasEarlierWrites(const Record& r, const Position& p);              // all from before Record::start

// ---- a dead node (dead_node.cc) ----
void IngestNodeProbed(Context& c, const NodeProbed& e);
bool NodeIsSilent(const State& s);              // this member's opinion, which it reports
bool NodeIsDead(const State& s, MonoTime now);  // for long enough, and the others agree

// ---- taking over (takeover.cc, takeover_decision.cc), rules Q1-Q4, S5-S7 ----
// A takeover is also blocked while the primary is alive: hence the condition.
inline constexpr char kWaitOrAcceptLoss[] =
    "; if the primary is down, bring the missing members back or run `mainstay failover --accept-loss`";
const TakeoverDecision& DecideTakeover(const Context& c);
// The record names this member, and the local data are those with which its term was to begin.
bool UnopenedMine(const State& s);
bool NeverOpened(const State& s);        // the local data belong to no term: empty, or only bootstrapped
bool SelfComplete(const State& s);       // this member has every acknowledged write
bool MayHaveEveryWrite(const State& s);  // judged by its lineage, before a freeze
bool MayLead(const State& s, MonoTime now);
// Why this member may attempt a takeover now; nullopt if it may not.
std::optional<Cause> TakeoverCause(const State& s, MonoTime now, MonoTime* since);
// The attempt has no record that says which members may have data.
bool RecordIsLost(const State& s);
// Those who may have data then: every member that this one or a frozen one knows. Sorted.
std::vector<Name> KnownMembers(const State& s);
// The other members whose answers the attempt needs. Sorted; an answer may add to them.
std::vector<Name> MembersToAsk(const State& s);
void AskToFreeze(Context& c, const Name& name);
void StartAttempt(Context& c, Cause cause);
Record AcquiredRecord(const Context& c);

// ---- volumes that come back older (known_logs.cc), rules S9 and S10 ----
void NoteCaughtUp(State& s);
bool DataAreWhole(const State& s);  // FreezeAnswered::whole
// If the local log is not a part of the holder's, a volume has lost writes: the local data must be kept.
bool PrimaryMustHaveLocalLog(const State& s);

// ---- an outside source (source_proof.cc, rows_source.cc, rows_standby_leader.cc), rules X1-X4 ----

// Why the pending request must be refused; "" if it may go on.
std::string RefusePromotion(const State& s, const SourceFindings& f);
std::string RefuseDemotion(const Context& c, const SourceFindings& f);
std::string LastWrite(const SourceFindings& f);
Site FirstSite(const State& s);  // of a cluster that begins as a follower, under the attempt's epoch
Site ShownSite(const State& s);
std::string DemotionWaitsFor(const State& s);  // "": nothing, or no demotion is under way
void IngestSourceAsked(Context& c, const EngineDone& e);
void IngestSourceFollowed(Context& c, const EngineDone& e, const EngineRequest& op);

// ---- a major upgrade (upgrade_facts.cc, rows_upgrade.cc), rules U1-U3 ----
bool OfCluster(const Record& r, const std::string& system_id);  // also data from before its upgrade
bool SwapPending(const State& s);  // the upgrade is recorded, and its data lie beside the former ones
bool Undoes(const State& s);       // the lock was released for this member's former data
// Without a record, a missing member may be the only one that has opened the data of another major version.
bool NewerDataMayExist(const State& s);
bool DataIdInDoubt(const State& s);  // the attempt may have interrupted an operation that replaces the data
std::string RefuseUpgradeRequest(const Context& c, const AdminAsked& e);  // "": it may go on
void NoteTakenData(const State& s, Record* acquired);

// ---- rows ----
// The pending durability request is in the record, so any primary will apply it.
bool DurabilityRecorded(const State& s);
bool Dead(const State& s);  // the local database is known to be down
// The epoch of a record without a cluster may not be used yet: a later bootstrap could issue it again.
bool FirstEpochUnsafe(const State& s);
bool MayBeOpen(const State& s);
bool MayWrite(const Context& c);  // a write to the lock is allowed now (R2)
bool PassedRecentProbe(
    const Context& c);  // a primary passed a recent probe; true in other phases and while paused
// Kills the database, then releases the lock. `why` is the answer to a pending restore in place.
void GiveUp(Context& c, const std::string& why);

constexpr uint32_t In(Phase p) { return 1u << static_cast<uint8_t>(p); }
template <typename... P>
constexpr uint32_t In(Phase p, P... rest) {
  return In(p) | In(rest...);
}
inline constexpr uint32_t kAnyPhase = (1u << kPhases) - 1;
inline constexpr uint32_t kActing = In(Phase::kOpening, Phase::kPrimary, Phase::kHandover);
// The phases of State's optional parts.
inline constexpr uint32_t kProbationPhases = In(Phase::kAcquiring, Phase::kProbation);
inline constexpr uint32_t kOpeningPhases = kProbationPhases | In(Phase::kOpening);
inline constexpr uint32_t kDemotionPhases = In(Phase::kHandover, Phase::kStepdown, Phase::kReleasing);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_CORE_INTERNAL_H_
