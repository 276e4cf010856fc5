// Rows holder.* and any.*: lease renewal and expiry, a deleted lock, failsafe in an API outage, split brain.
#include <algorithm>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool MayBeOpen(const State& s) {
  return s.open_epoch != 0 || s.db.writable ||
         (!EngineIdle(s) && (s.engine.op == EngineOp::kPromote || s.engine.op == EngineOp::kReopen));
}

// Ends the term without writing to the lock (R3), and kills the database if it may be open. An upgrade
// is cancelled, because the former version cannot open beside it.
static void AbandonTerm(Context& c) {
  State& s = c.s;
  const bool published = s.phase == Phase::kPrimary || s.phase == Phase::kHandover || s.open_epoch != 0;
  LoseLead(c);
  EndRestore(c, "the lock was lost meanwhile; see `mainstay why`");
  if (!DurabilityRecorded(s))
    FinishAdminRequest(c, AdminStatus::kFailed, "the lock was lost meanwhile; see `mainstay why`");
  if (!c.set().database) {
    SetPhase(c, Phase::kReplica);
  } else if (MayBeOpen(s) || (!EngineIdle(s) && s.engine.op == EngineOp::kUpgrade)) {
    SetPhase(c, Phase::kStepdown);
    StartKill(c);
  } else if (s.phase != Phase::kStepdown) {
    SetPhase(c, Phase::kReplica);
  }
  Retry(c, &s.next_attempt, 1);
  if (published) c.out.push_back(Publish{Role::kReplica, s.memory.max_epoch});
}

// An old record was put back over a takeover that its holder never saw. That holder has acknowledged nothing
// since, and must not go on alone.
bool VotersHaveLaterTerm(const Context& c) {
  const State& s = c.s;
  if (!ViewMine(s) || s.view->voters.empty() || !StoreIdle(s) || s.must_read || s.store_failures > 0)
    return false;
  const Epoch own = s.writes.raised_from == 0 ? s.view->epoch : s.writes.raised_from;
  const auto later = [&](const Name& voter) {
    const Peer* p = FindPeer(s, voter);
    return p != nullptr && p->report.position.lineage > own && p->report.system_id == s.view->cluster_id;
  };
  // Before it opens, one is enough: that voter's log would later count as this term's.
  return std::count_if(s.view->voters.begin(), s.view->voters.end(), later) >= (s.lead ? s.view->freeze : 1);
}

bool LockIsForeign(const Context& c) {
  const State& s = c.s;
  if (!s.lead && s.phase != Phase::kProbation) return false;
  if (InjectedBug(Bug::kKeepActing)) return false;
  if (InjectedBug(Bug::kKeepLead) && Present(s) && s.view->release.released) return false;
  if (s.lock == LockView::kDamaged) return true;
  if (VotersHaveLaterTerm(c)) return true;
  return Present(s) && s.view->holder != c.set().identity;
}

void ActForeign(Context& c) {
  c.facts = c.s.lock == LockView::kDamaged ? c.s.lock_problem
            : ViewMine(c.s)                ? "the voters have data of a later epoch than the record's"
            : c.s.view->release.released
                ? "released by " + c.s.view->release.from
                : "held by " + c.s.view->holder_name + " under epoch " + std::to_string(c.s.view->epoch);
  AbandonTerm(c);
}

bool Expired(const Context& c) { return c.s.lead && c.now >= GiveUpAt(c.s); }

void ActExpired(Context& c) {
  c.facts = "last renewal sent " + Seconds(c.now - c.s.renewed_at) + " ago";
  if (c.s.promises.sent_at > c.s.renewed_at) {
    for (const Name& name : c.s.promises.missing) c.facts += ", no failsafe promise from " + name;
  }
  const bool proven = PassedRecentProbe(c);
  AbandonTerm(c);
  // This database failed its probes, so give the other members a full lease to take over first.
  if (!proven) c.s.next_attempt = c.now + LeaseWait(c.s);
  c.s.must_read = true;  // R2: read before any write
  if (InjectedBug(Bug::kFastPath)) c.s.must_read = false;
}

bool ProbationGone(const Context& c) {
  return c.s.phase == Phase::kProbation && c.s.lock != LockView::kPresent;
}

void ActProbationGone(Context& c) {
  LoseLead(c);
  SetPhase(c, Phase::kReplica);
}

// R8: within its permission, an asynchronous holder recreates a missing record at once, under a new epoch.
// With a sync set it must not (Q4): it continues until its permission ends, and the lost-record path picks
// the next holder.
bool Recreate(const Context& c) {
  const State& s = c.s;
  // After a conflict, read the lock first: if another member created it, this term is over.
  return Permitted(s, c.now) && s.lock == LockView::kAbsent && StoreIdle(s) && !s.must_read &&
         s.view != nullptr && c.now >= s.next_read &&
         (s.view->durability == Durability::kAsync || !c.set().database);
}

void ActRecreate(Context& c) {
  Record r = NextRecord(c);
  r.epoch = LostEpoch(c.s);
  c.s.memory.max_epoch = r.epoch;
  r.holder = c.set().identity;
  r.holder_name = c.set().self.name;
  c.facts = "epoch " + std::to_string(r.epoch);
  Write(c, std::move(r), Purpose::kAcquire);
}

bool ReplicaWritable(const Context& c) {
  const State& s = c.s;
  if (!c.set().database || s.lead || !s.db.writable || s.db.state != DbState::kRunning) return false;
  if (!EngineIdle(s) && s.engine.op == EngineOp::kKill) return false;
  if (s.phase == Phase::kJoining || (s.phase == Phase::kAcquiring && s.opening->in_place)) return false;
  // The term may be unbroken (the agent restarted and its confirming write is pending). The shim's deadline
  // still bounds it.
  if (ViewMine(s) && s.view->epoch == s.memory.held && s.fence_until > c.now) return false;
  return !(Present(s) && s.view->paused);
}

void ActReplicaWritable(Context& c) {
  c.facts = Present(c.s) ? "the holder is " + c.s.view->holder_name : "nobody holds the lock";
  StartKill(c);
}

bool MayWrite(const Context& c) {
  const State& s = c.s;
  if (s.store_failures > 0 && c.now < s.next_renew) return false;  // every write shares the renewal's backoff
  return StoreIdle(s) && (Permitted(s, c.now) || s.phase == Phase::kProbation) && !s.must_read && ViewMine(s);
}

bool PassedRecentProbe(const Context& c) {
  const State& s = c.s;
  if (!c.set().database || s.phase != Phase::kPrimary || s.view->paused) return true;
  // No probe runs beside these, and a rewind or a clone may take hours.
  if (!EngineIdle(s) && (s.engine.op == EngineOp::kFollowSource || s.engine.op == EngineOp::kAskSource))
    return true;
  if (MustNotKill(c)) return true;  // the shim would kill it when the lease ends
  return !Dead(s) && s.db.verdict != Verdict::kHung && c.now - s.db.at < c.set().validity;
}

bool RenewDue(const Context& c) { return MayWrite(c) && c.now >= c.s.next_renew && PassedRecentProbe(c); }

void ActRenew(Context& c) { Write(c, NextRecord(c), Purpose::kRenew); }

bool FailsafeDue(const Context& c) {
  const State& s = c.s;
  if (!c.set().failsafe || !c.set().database || !Permitted(s, c.now) || s.view == nullptr ||
      s.lock != LockView::kPresent)
    return false;
  if (s.store_failures == 0 && StoreIdle(s)) return false;
  if (c.now - s.renewed_at < c.set().renew + c.set().retry) return false;
  return PassedRecentProbe(c) && c.now >= s.promises.sent_at + c.set().renew / 2;
}

void ActFailsafe(Context& c) {
  State& s = c.s;
  s.promises = PromiseRound{s.next_id++, c.now, {}};
  const auto ask = [&](const Member& m) {
    if (m.name == c.set().self.name) return;
    s.promises.missing.push_back(m.name);
    c.out.push_back(SendPromise{s.promises.ask, m.name, m.peer_address, s.view->epoch});
  };
  // Ask members tagged no_failover too. The tag may be removed while the record cannot be updated, which
  // would leave a candidate that made no promise.
  for (const Member& m : s.view->members) ask(m);
  // A write whose answer was lost may have added any reporting peer to the record, so ask those too.
  for (const Peer& p : s.peers)
    if (s.view->FindMember(p.report.name) == nullptr) ask(p.report.self);
  if (s.promises.missing.empty()) s.promises.ask = 0;
}

}  // namespace mainstay::election
