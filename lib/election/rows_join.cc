// Agent start and restart: join the cluster, or resume as primary beside a running database (rows join.*).
#include <algorithm>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool Joined(const Context& c) { return c.s.lock != LockView::kUnread && c.s.db_known && StoreIdle(c.s); }

void ActJoin(Context& c) {
  SetPhase(c, c.s.memory.fenced ? Phase::kFenced : Phase::kReplica);
  c.facts = Present(c.s) ? "holder " + c.s.view->holder_name + ", epoch " + std::to_string(c.s.view->epoch)
            : c.s.lock == LockView::kAbsent ? "there is no record"
                                            : c.s.lock_problem;
  c.out.push_back(Publish{Role::kReplica, c.s.memory.max_epoch});
}

// The record names this incarnation, but this agent is not acting as holder:
// it restarted, or its permission lapsed.
static bool OwnRecord(const Context& c) {
  const State& s = c.s;
  const bool fast = InjectedBug(Bug::kFastPath) && s.lock == LockView::kAbsent && s.view != nullptr &&
                    s.view->holder == s.set->identity;
  // Data that lost their latest writes cannot resume the term; they compete in the next takeover.
  if (s.memory.rolled_back || HasFormerData(s)) return false;
  if (VotersHaveLaterTerm(c)) return false;
  return (ViewMine(s) || fast) && !s.lead && StoreIdle(s) && !s.must_read && s.db_known && !s.memory.fenced &&
         !s.shutdown && c.now >= s.next_attempt &&
         s.memory.promised <= std::max(s.view->epoch, s.memory.held);
}

// Enough voters report no promise to a later epoch that no takeover from this record can have frozen a
// quorum. The record alone does not prove that: an operator or a GitOps tool may have restored an old record
// over that of a new primary.
static bool NobodyTookOver(const Context& c) {
  const Record& r = *c.s.view;
  int32_t faithful = 0;
  for (const Name& voter : r.voters) {
    const Peer* p = FindPeer(c.s, voter);
    faithful += p != nullptr && PeerFresh(c.s, *p, c.now) && p->report.promised <= r.epoch &&
                p->report.record_epoch <= r.epoch && !p->report.leads;
  }
  return faithful > static_cast<int32_t>(r.voters.size()) - r.freeze || r.voters.empty();
}

static bool HeldInSync(const Context& c) {
  const State& s = c.s;
  return (s.view->epoch == s.memory.held || s.view->epoch == s.writes.unresolved_epoch) && c.set().database &&
         s.view->durability != Durability::kAsync;
}

// The term is unbroken if the permission never lapsed (the shim's deadline still stands), if the version is
// that of the last acknowledged write, or if the voters rule out a takeover.
// The next acknowledged write confirms it.
static bool Unbroken(const Context& c) {
  const State& s = c.s;
  const bool known = s.view->epoch == s.memory.held || s.view->epoch == s.writes.unresolved_epoch;
  if (InjectedBug(Bug::kOwnName) || InjectedBug(Bug::kFastPath)) return true;
  if (!s.writes.acked_version.empty() && s.version == s.writes.acked_version) return true;
  if (known && s.fence_until > c.now) return true;
  return HeldInSync(c) && NobodyTookOver(c);
}

// A winner that has not opened yet is still on the former term's log, of which others may have more. It must be
// promoted: reopened in place, its writes would have the same lineage and positions as theirs (S6).
static bool HasOwnLog(const State& s) {
  const Epoch lineage = s.memory.lineage;
  return lineage >= s.view->base && (lineage == 0 || lineage >= FirstEpochOfTerm(*s.view).value_or(0));
}

bool Resume(const Context& c) { return OwnRecord(c) && Unbroken(c); }

void ActResume(Context& c) {
  State& s = c.s;
  const bool running = s.db.state == DbState::kRunning && s.db.writable && s.fence_until > c.now &&
                       s.view->epoch == s.memory.held;
  Record r = NextRecord(c);
  // A continuing term keeps its epoch; a lapsed one gets a new epoch with the same data.
  if (!running && s.view->epoch != s.writes.unresolved_epoch) r.epoch = NextEpoch(s);
  c.facts = running ? "the database still runs under the fence" : "epoch " + std::to_string(r.epoch);
  Acquire(c, std::move(r), /*in_place=*/HasOwnLog(s));
}

// With a sync set, first give the voters time to report: they may prove the term unbroken.
bool UnconfirmedOwnRecord(const Context& c) {
  if (!OwnRecord(c) || Unbroken(c)) return false;
  return !HeldInSync(c) || c.now >= c.s.phase_since + c.set().suspicion;
}

void ActUnconfirmedOwnRecord(Context& c) {
  State& s = c.s;
  s.probation.emplace();
  Record r = NextRecord(c);
  r.epoch = NextEpoch(s);
  Acquire(c, std::move(r), /*in_place=*/HasOwnLog(s));
  // The new epoch may be that of a takeover which the voters have not reported yet.
  s.writes.raised_from = std::max(s.view->epoch, s.memory.held);
}

}  // namespace mainstay::election
