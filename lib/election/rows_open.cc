// Promotion: this member won the lock and opens its database for writes, or fails to (rows open.*).
#include <algorithm>
#include <utility>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool BareOpen(const Context& c) { return !c.set().database && c.s.lead; }

static bool FenceStands(const Context& c) {
  return c.s.lead && c.s.fence_until > c.now && c.s.fence_until >= c.s.permit_until - c.set().renew;
}

// A cluster exists already (this member's create landed late, or it lost its data), so it must not bootstrap
// a second one.
bool SecondCluster(const Context& c) {
  const State& s = c.s;
  if (!s.view->cluster_id.empty() || !s.memory.cluster_id.empty()) return true;
  return std::any_of(s.peers.begin(), s.peers.end(), [&](const Peer& p) {
    return PeerFresh(s, p, c.now) && !p.report.empty && !p.report.system_id.empty();
  });
}

// While the lock names a former cluster, members do not report their pre-existing data as a cluster's. Wait
// until those with data have read this record.
static bool OthersHaveRead(const Context& c) {
  const State& s = c.s;
  return c.now >= s.phase_since + LeaseWait(s) ||
         std::none_of(s.peers.begin(), s.peers.end(), [&](const Peer& p) {
           return PeerFresh(s, p, c.now) && !p.report.empty && p.report.record_epoch < s.view->epoch;
         });
}

bool NeedsBootstrap(const Context& c) {
  return c.set().database && c.s.db_known && c.s.db.empty && EngineIdle(c.s) && c.now >= c.s.engine_retry &&
         !c.s.opening->failure && !c.s.memory.fenced && !SecondCluster(c) && OthersHaveRead(c) &&
         !FirstEpochUnsafe(c.s);
}

void ActBootstrap(Context& c) { StartEngine(c, EngineOp::kBootstrap, c.s.view->epoch); }

bool AlreadyOpen(const Context& c) {
  const State& s = c.s;
  return c.set().database && FenceStands(c) && s.db_known && s.db.state == DbState::kRunning &&
         s.db.writable && EngineIdle(s) && s.open_epoch == 0 && s.memory.held == s.view->epoch;
}

void ActAlreadyOpen(Context& c) {
  State& s = c.s;
  s.open_epoch = s.view->epoch;
  s.caught_up = true;
  s.opened_at = c.now;
  s.standbys.clear();
  s.first_look = UINT64_MAX;
  // The sync set applied before the agent restarted is unknown; the first sync step sets it again.
  s.applied = OpeningSync(s);
  s.applied_key.clear();
  s.settled_at = UINT64_MAX;
  s.frozen = false;
}

bool CanOpen(const Context& c) {
  const State& s = c.s;
  return c.set().database && FenceStands(c) && s.db_known && !s.db.empty && EngineIdle(s) && !s.db.writable &&
         !s.opening->failure && s.open_epoch == 0 && c.now >= s.engine_retry && !s.view->cluster_id.empty() &&
         !s.memory.fenced && !s.shutdown && !s.next_site && !HasFormerData(s) &&
         !s.writes.sync_uncertain;  // a pending write of the voters could make these names too loose
}

// A new cluster's identifier is recorded before its first write, so a record without one implies that there
// are no writes to lose.
bool NeedsClusterId(const Context& c) {
  return c.set().database && c.s.view->cluster_id.empty() && !c.s.db.system_id.empty() && MayWrite(c);
}

void ActRecordClusterId(Context& c) { Write(c, NextRecord(c), Purpose::kRenew); }

static void NoteHeld(State& s) {
  PersistentState& m = s.memory;
  m.held = s.view->epoch;
  m.promised = std::max(m.promised, s.view->epoch);
  m.promised_to.clear();
  m.detached = true;
}

bool CanLeadStandbys(const Context& c) { return c.s.view->site.following && CanOpen(c); }

// The log stays the source's, so the data keep their lineage.
void ActOpenAsStandby(Context& c) {
  NoteHeld(c.s);
  if (c.s.memory.lineage == 0) c.s.memory.lineage = c.s.view->epoch;
  ActLeadStandbys(c);
}

void ActOpen(Context& c) {
  State& s = c.s;
  EngineRequest op;
  op.epoch = s.view->epoch;
  const bool stopped = s.db.state == DbState::kStopped || s.db.state == DbState::kDead;
  op.restored = RestoreAt(s, Restore::Step::kSwapDue);
  if (op.restored) s.restore->step = Restore::Step::kSwapping;
  // Data that last followed the source need a branch of their own.
  const bool in_place = s.opening->in_place && s.memory.lineage >= s.view->site.since;
  if (op.restored || (in_place && (stopped || s.memory.lineage == 0))) {
    op.op = EngineOp::kReopen;
  } else if (s.db.state == DbState::kRunning) {
    op.op = EngineOp::kPromote;
  } else {
    op.op = EngineOp::kFreeze;  // a stopped standby is first started without a primary
  }
  op.sync = OpeningSync(s);
  if (op.sync.k == 0 && !op.restored) op.sync = RunningStandbys(c);
  op.peers = SyncPeers(s);
  NoteHeld(s);
  PersistentState& m = s.memory;
  if (op.op != EngineOp::kFreeze) s.tried_open = s.view->epoch;
  if (op.op != EngineOp::kFreeze)
    m.lineage = op.op == EngineOp::kPromote || op.restored || m.lineage == 0 ? s.view->epoch : m.lineage;
  c.facts = op.restored                   ? "with the restored data"
            : op.op == EngineOp::kPromote ? "promote at " + std::to_string(OwnPosition(s).offset)
            : op.op == EngineOp::kReopen  ? "reopen in place"
                                          : "start as a replica first";
  if (!op.sync.names.empty())
    c.facts += ", " + std::to_string(op.sync.k) + " of " + std::to_string(op.sync.names.size()) +
               " replicas acknowledge";
  StartEngine(c, std::move(op));
}

bool IsOpen(const Context& c) { return c.s.open_epoch != 0 && EngineIdle(c.s); }

bool LeadsStandbysNow(const Context& c) { return c.s.standby_leader && IsOpen(c); }

void ActPrimary(Context& c) {
  State& s = c.s;
  SetPhase(c, Phase::kPrimary);
  s.next_renew = c.now;  // record at once that this term has its own log
  c.facts = "epoch " + std::to_string(s.view->epoch) + ", voters " + std::to_string(s.view->voters.size());
  c.out.push_back(Publish{s.standby_leader ? Role::kStandbyLeader : Role::kPrimary, s.view->epoch});
  c.out.push_back(Notify{"", true, false});
  if (RestoreAt(s, Restore::Step::kOpen)) EndRestore(c, "");
  if (AdminIs(s, AdminKind::kFailover))
    FinishAdminRequest(
        c, AdminStatus::kDone,
        c.set().self.name + (s.standby_leader ? " is the standby leader now" : " is the primary now"));
}

// Fenced or shutting down before the database was opened. The log has not grown since this member won the
// lock, so its end is known and any member at that position may take over. That holds only with a sync set:
// otherwise an unreachable member may have more, and nothing has overwritten it yet.
bool OpenUnwanted(const Context& c) {
  const State& s = c.s;
  const bool second = s.db_known && s.db.empty && SecondCluster(c);
  const bool restores = c.set().bootstrap_resumes && s.engine.op == EngineOp::kBootstrap;  // maybe for hours
  const bool former = HasFormerData(s) && !SwapPending(s);
  return (c.s.memory.fenced || c.s.shutdown || second || former) && c.set().database &&
         (EngineIdle(c.s) || restores) && StoreIdle(c.s) && c.s.open_epoch == 0 && !c.s.db.writable;
}

void ActOpenUnwanted(Context& c) {
  State& s = c.s;
  if (!s.frozen || !EngineIdle(s) || s.tried_open == s.view->epoch) {
    GiveUp(c, "a shutdown or a fence was requested meanwhile");
    return;
  }
  SetPhase(c, Phase::kReleasing);
  if (SyncMode(s)) s.demotion->log_end = s.frozen_at;
}

// The in-memory database exited between winning the lock and opening; a restart may load older data.
static bool DataGone(const State& s) {
  return s.set->volatile_data && Dead(s) && s.db_known && !s.db.unopened && s.memory.lineage != 0 &&
         s.open_epoch == 0 && !RestoreAt(s, Restore::Step::kSwapDue);
}

bool OpenFailed(const Context& c) {
  return (c.s.opening->failure || DataGone(c.s)) && EngineIdle(c.s) && c.s.lead;
}

void ActOpenFailed(Context& c) {
  c.facts = c.s.opening->failure.value_or("its process exited before it accepted writes");
  GiveUp(c, "the database could not be opened: " + c.facts);
  c.s.demotion->failed_early = true;
}

}  // namespace mainstay::election
