// A crashed or hung primary: failover or restart in place (rows primary.*).
#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool Dead(const State& s) { return s.db.state == DbState::kDead || s.db.state == DbState::kStopped; }

// A database that fails moments after it was opened counts as a failed opening.
static void RecordEarlyFailure(Context& c, const char* what) {
  State& s = c.s;
  if (c.now - s.opened_at >= c.set().suspicion) return;
  s.in_vain = true;
  s.open_problem = what + (" " + Seconds(c.now - s.opened_at)) + " after it was opened";
}

// Enough voters are alive to take over at once.
static bool SuccessorReady(const Context& c) {
  const State& s = c.s;
  if (s.view->voters.empty() || s.view->paused || !c.set().database) return false;
  int32_t ready = 0;
  for (const Name& v : s.view->voters) {
    const Peer* p = FindPeer(s, v);
    if (p != nullptr && PeerFresh(s, *p, c.now) && p->report.can_vote) ready++;
  }
  return ready >= s.view->freeze;
}

bool Crashed(const Context& c) {
  return c.set().database && c.s.open_epoch != 0 && Dead(c.s) && EngineIdle(c.s) && !c.s.view->paused;
}

// While the lock's store is down the lock cannot be released, so restarting in place beats a failover.
bool CrashFailover(const Context& c) {
  return Crashed(c) &&
         ((SuccessorReady(c) && c.s.store_failures == 0) || c.s.reopen_tries >= 3 || c.set().volatile_data);
}

void ActCrashFailover(Context& c) {
  State& s = c.s;
  c.facts = c.set().volatile_data ? "in-memory data lost; the most up-to-date replica takes over"
            : s.reopen_tries >= 3 ? "restarted in place 3 times already"
                                  : "enough voters are alive: " + std::to_string(s.view->voters.size());
  RecordEarlyFailure(c, "it died");
  s.open_epoch = 0;
  s.db.writable = false;
  s.stopped_complete = false;
  s.reopen_tries = 0;
  SetPhase(c, Phase::kReleasing);
  s.next_attempt = c.now + c.set().freeze_wait * 2;
}

void ActReopen(Context& c) {
  State& s = c.s;
  s.open_epoch = 0;
  s.db.writable = false;
  s.open_failed = false;
  s.reopen = true;
  if (c.now - s.reopen_since > c.set().lease * 6) {
    s.reopen_since = c.now;
    s.reopen_tries = 0;
  }
  s.reopen_tries++;
  c.facts = "try " + std::to_string(s.reopen_tries);
  SetPhase(c, Phase::kOpening);
}

void ActHung(Context& c) {
  RecordEarlyFailure(c, "it hung");
  GiveUp(c, "the database hung");
}

bool Hung(const Context& c) {
  return c.set().database && c.s.open_epoch != 0 && c.s.db.verdict == Verdict::kHung && EngineIdle(c.s) &&
         !c.s.view->paused;
}

}  // namespace mainstay::election
