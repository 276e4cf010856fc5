// Restore in place: restored data, prepared beside the current data, replace them (rows restore.*).
//
// The current term ends with the swap. The new term is recorded before the swap and has no voters, so
// whatever fails on the way, no other member can mistake its data for this term's. If this member dies before
// the swap, it still has every acknowledged write and becomes primary again.
#include <algorithm>
#include <utility>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool RestoreAsked(const Context& c) {
  const State& s = c.s;
  return AdminIs(s, AdminKind::kRestore) && MayWrite(c) && EngineIdle(s) && s.open_epoch != 0 &&
         s.store_failures == 0 && !s.shutdown && !s.memory.fenced && !s.view->site.following;
}

void ActRestore(Context& c) {
  State& s = c.s;
  s.restore = Restore{Restore::Step::kStop, s.view->epoch};
  SetPhase(c, Phase::kHandover);
  StartEngine(c, EngineOp::kCheckpoint, s.view->epoch);
}

bool RestoreAt(const State& s, Restore::Step step) { return s.restore && s.restore->step == step; }

// A shutdown or a fence cancels the restore: the lock is released with the current data.
bool Restoring(const State& s) {
  return RestoreAt(s, Restore::Step::kStop) && !s.shutdown && !s.memory.fenced;
}

static bool StoppedForRestore(const Context& c) { return Restoring(c.s) && StoppedForHandover(c.s); }

static bool TermIsNew(const State& s) {
  // A raised epoch alone would leave the history with the position of the former data (S9).
  return FirstEpochOfTerm(*s.view).value_or(0) > s.restore->old_epoch && s.view->voters.empty() &&
         !s.writes.sync_uncertain;
}

bool RestoreNewTerm(const Context& c) { return StoppedForRestore(c) && MayWrite(c) && !TermIsNew(c.s); }

void ActRestoreNewTerm(Context& c) { Write(c, NewTerm(c, NextEpoch(c.s)), Purpose::kAcquire); }

bool RestoreOpens(const Context& c) { return StoppedForRestore(c) && MayWrite(c) && TermIsNew(c.s); }

void ActRestoreOpens(Context& c) {
  State& s = c.s;
  c.facts = "epoch " + std::to_string(s.view->epoch);
  s.restore->step = Restore::Step::kSwapDue;
  SetPhase(c, Phase::kOpening);
}

void EndRestore(Context& c, const std::string& problem) {
  State& s = c.s;
  s.restore.reset();
  if (!AdminIs(s, AdminKind::kRestore)) return;
  FinishAdminRequest(
      c, problem.empty() ? AdminStatus::kDone : AdminStatus::kFailed,
      problem.empty() ? c.set().self.name + " is primary with the restored data; the replicas will copy them"
                      : "the restore failed: " + problem + "; `mainstay status` shows who is primary");
}

}  // namespace mainstay::election
