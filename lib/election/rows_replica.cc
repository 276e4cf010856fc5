// A replica follows the primary, starts a failover when the primary seems down, or stays stopped while fenced
// (rows replica.*, fenced.*).
#include <algorithm>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

static bool SameLeader(const Member& a, const Member& b) {
  return a.name == b.name && a.db_address == b.db_address && a.data_nonce == b.data_nonce;
}

static bool MayFollow(const Context& c) {
  const State& s = c.s;
  if (!c.set().database || !Present(s) || s.view->release.released || !EngineIdle(s) ||
      c.now < s.engine_retry)
    return false;
  if (s.view->holder_name == c.set().self.name || s.memory.fenced || s.shutdown) return false;
  if (IsHeld(s) && !InjectedBug(Bug::kHeldFollows)) return false;
  // Or it could have new data and a state that knows nothing of them, from which it might recreate the record.
  if (HasFormerData(s) && s.saved.cluster_id != s.view->cluster_id) return false;
  // Q1: a member that froze or was promoted does not stream until it reads a record of another holder, of
  // that epoch or later.
  if (s.view->epoch < s.memory.promised && !InjectedBug(Bug::kNoSup)) return false;
  if (!s.memory.promised_to.empty() && s.view->epoch == s.memory.promised &&
      s.view->durability != Durability::kAsync && s.memory.promised_to != s.view->holder_name)
    return false;
  return s.view->FindMember(s.view->holder_name) != nullptr && !s.db.writable;
}

bool FollowDue(const Context& c) {
  const State& s = c.s;
  if (!MayFollow(c)) return false;
  const bool down = s.db.state == DbState::kStopped || s.db.state == DbState::kDead || s.db.empty;
  return down || HasFormerData(s) || s.following_epoch != s.view->epoch ||
         !SameLeader(s.following, *s.view->FindMember(s.view->holder_name));
}

// The primary is up, but replication has stalled: it may have removed the log that this member needs, or the
// data have diverged. The engine finds out which, and rewinds or clones.
bool ReplicationStalled(const Context& c) {
  const State& s = c.s;
  if (!MayFollow(c) || s.frozen || s.db.state != DbState::kRunning) return false;
  if (s.db.streaming_from == s.view->holder_name) return false;
  const Peer* leader = FindPeer(s, s.view->holder_name);
  if (leader == nullptr || !PeerFresh(s, *leader, c.now) || !leader->report.leads ||
      !leader->report.db_running)
    return false;
  constexpr Duration kPatience = std::chrono::seconds(30);
  return c.now >= std::max(s.engine_done_at, StreamAt(s)) + kPatience * (1 << std::min(s.silent_follows, 4));
}

void ActFollow(Context& c) {
  State& s = c.s;
  const Member leader = *s.view->FindMember(s.view->holder_name);
  s.memory.detached = false;
  s.frozen = false;
  s.following = leader;
  s.following_epoch = s.view->epoch;
  EngineRequest op;
  op.op = EngineOp::kFollow;
  op.epoch = s.view->epoch;
  op.leader = leader;
  op.former_data = HasFormerData(s);
  op.keep_diverged = PrimaryMustHaveLocalLog(s);
  c.facts = leader.name + " at " + leader.db_address + ", epoch " + std::to_string(s.view->epoch);
  StartEngine(c, std::move(op));
}

void ActFollowAgain(Context& c) {
  c.s.silent_follows++;
  ActFollow(c);
}

// Openings keep failing. Reported once per version of the record.
bool OpeningsFail(const Context& c) {
  const State& s = c.s;
  return c.now < NextOpeningAt(s) && s.reported.openings_fail != s.version;
}

void ActOpeningsFail(Context& c) {
  c.s.reported.openings_fail = c.s.version;
  for (const Name& n : c.s.view->failed_openings) c.facts += (c.facts.empty() ? "" : ", ") + n;
  c.facts += "; next attempt in " + Seconds(NextOpeningAt(c.s) - c.now);
}

static bool MayAttemptTakeover(const Context& c) {
  const State& s = c.s;
  if (c.now < s.next_attempt && !(s.take_hint && s.frozen)) return false;
  return StoreIdle(s) && MayLead(s, c.now);
}

// The lock was read after the cause arose. A silent watch alone must not trigger a takeover.
static bool Confirmed(const State& s, Cause cause, MonoTime since) {
  if (cause == Cause::kReleased) return !s.must_read;
  return s.read_at >= since && !s.must_read;
}

bool ConfirmFirst(const Context& c) {
  const State& s = c.s;
  MonoTime since;
  if (!MayAttemptTakeover(c) || c.now < s.next_read) return false;
  const std::optional<Cause> cause = TakeoverCause(s, c.now, &since);
  return cause.has_value() && !Confirmed(s, *cause, since);
}

static bool MayTry(const Context& c, bool suspected_only) {
  const State& s = c.s;
  MonoTime since;
  if (!MayAttemptTakeover(c) || s.must_read) return false;
  if (c.set().database && !EngineIdle(s) && s.engine.op != EngineOp::kFollow &&
      s.engine.op != EngineOp::kRemember)
    return false;
  const std::optional<Cause> cause = TakeoverCause(s, c.now, &since);
  if (!cause.has_value() || !Confirmed(s, *cause, since)) return false;
  return suspected_only == (*cause == Cause::kSuspected || *cause == Cause::kFrozen);
}

void ActBeginTakeover(Context& c) {
  State& s = c.s;
  MonoTime since;
  const Cause cause = TakeoverCause(s, c.now, &since).value_or(Cause::kExpired);
  switch (cause) {
    case Cause::kReleased:
      c.facts = "released by " + s.view->release.from;
      break;
    case Cause::kExpired:
      c.facts = "unchanged for " + Seconds(c.now - s.seen_at);
      break;
    case Cause::kSuspected:
    case Cause::kFrozen:
      c.facts = "lock silent for " + Seconds(c.now - s.seen_at) + ", stream silent for " +
                Seconds(c.now - StreamAt(s));
      if (NodeIsSilent(s))
        c.facts += ", its node has taken no connection for " + Seconds(c.now - s.silence.since);
      break;
    case Cause::kLost:
      c.facts = s.lock == LockView::kAbsent ? "the record is missing for " + Seconds(c.now - s.seen_at)
                                            : s.lock_problem;
      break;
    case Cause::kForced:
      c.facts = "an administrator asked";
      break;
  }
  s.attempts++;
  SetPhase(c, Phase::kFreezing);
  StartAttempt(c, cause);
}

bool TryQuorum(const Context& c) { return MayTry(c, true); }

bool TryLease(const Context& c) { return MayTry(c, false); }

bool HintStale(const Context& c) {
  return c.s.take_hint && Present(c.s) && c.s.view->epoch >= c.s.memory.promised;
}

void ActHintStale(Context& c) { c.s.take_hint = false; }

bool FenceNow(const Context& c) { return c.s.memory.fenced && !c.s.lead && StoreIdle(c.s); }

void ActFence(Context& c) {
  SetPhase(c, Phase::kFenced);
  c.out.push_back(Publish{Role::kFenced, c.s.memory.max_epoch});
}

bool FencedRuns(const Context& c) {
  const State& s = c.s;
  const bool down = s.db.state == DbState::kStopped || s.db.state == DbState::kDead;
  return c.set().database && !down && EngineIdle(s) && c.now >= s.engine_retry && FencePersisted(s);
}

void ActFencedStop(Context& c) { StartEngine(c, EngineOp::kStop, c.s.memory.max_epoch); }

bool Unfenced(const Context& c) { return !c.s.memory.fenced && EngineIdle(c.s); }

void ActUnfence(Context& c) {
  SetPhase(c, Phase::kReplica);
  c.s.must_read = true;
  c.out.push_back(Publish{Role::kReplica, c.s.memory.max_epoch});
}

}  // namespace mainstay::election
