// Handles peers' heartbeats, and their freeze and promise requests and answers.
#include <algorithm>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

constexpr size_t kMaxWaiters = 8;

// This member is a live holder, so a candidate suspects it wrongly.
bool Leads(const Context& c) { return Permitted(c.s, c.now) && c.s.phase != Phase::kReleasing; }

FreezeAnswered Answer(const Context& c, const FreezeAsked& ask, bool frozen, std::string refusal) {
  FreezeAnswered a;
  a.ask = ask.ask;
  a.from = c.set().self.name;
  a.epoch = ask.epoch;
  a.frozen = frozen;
  a.refusal = std::move(refusal);
  a.leads = !frozen && Leads(c);
  a.promised = c.s.memory.promised;
  a.position = OwnPosition(c.s);
  if (frozen) a.to_replay = c.s.db.to_replay;
  if (c.s.db.empty) a.position = Position{};
  a.known = c.s.memory.known;
  a.whole = DataAreWhole(c.s);
  a.full = c.s.db.full;
  a.prior_history = c.s.db.prior_history;
  return a;
}

// A member whose volume was lost together with the record cannot tell which epochs it has used.
void SkipForgottenEpochs(State& s, FreezeAnswered* a) {
  const Epoch beyond = s.memory.record_epoch + kEpochBlock;
  if (s.attempt.cause != Cause::kLost || !SyncMode(s) || s.memory.lineage == 0 || s.attempt.epoch > beyond)
    return;
  const bool forgot = Contains(s.memory.known, a->from) && !Contains(a->known, a->from);
  if (!a->frozen || !forgot) return;
  s.memory.max_epoch = std::max(s.memory.max_epoch, beyond);
  a->frozen = false;
  a->refusal = "it may have used this epoch before it lost its volume; the next attempt skips ahead";
}

// Why this member will not freeze; "" when it will.
std::string RefuseFreeze(const Context& c, const FreezeAsked& e) {
  const State& s = c.s;
  const PersistentState& m = s.memory;
  if (!c.set().database) return "no database here";
  if (e.epoch < m.promised) return "already promised to epoch " + std::to_string(m.promised);
  if (Present(s) && e.epoch <= s.view->epoch)
    return "the record is at epoch " + std::to_string(s.view->epoch) + " already";
  if (e.epoch <= m.record_epoch && e.cause != Cause::kLost)
    return "epoch " + std::to_string(m.record_epoch) + " was seen";
  // In the lost-record path a promise is given to one candidate only,
  // so that two cannot both act on the same epoch.
  if (!m.promised_to.empty() && e.epoch == m.promised && m.promised_to != e.from)
    return "promised to " + m.promised_to;
  if (e.cause == Cause::kLost && e.epoch == m.promised && m.promised_to != e.from)
    return "epoch already promised";
  // Older agents match on this text: do not change it.
  if (Leads(c)) return "I lead and my permission runs";
  if (s.phase == Phase::kAcquiring && !StoreIdle(s)) return "it is acquiring the lock";
  if (s.phase == Phase::kStepdown || (!EngineIdle(s) && s.engine.op == EngineOp::kKill))
    return "the database is being killed";
  // A freeze would start its database (U3), and its position counts only in these cases.
  if (Present(s) && IsHeld(s) && e.cause != Cause::kLost && e.cause != Cause::kForced)
    return "it keeps the data from before the upgrade";
  if (c.now < s.promised_until) return "it promised the primary not to take over";
  // The recorded primary continues after a restart of its node, and must know whether its volume is complete (S9).
  if (Present(s) && s.view->paused && e.cause != Cause::kForced && !s.view->release.released &&
      e.from != s.view->holder_name)
    return "paused";
  if (e.cause == Cause::kSuspected && Present(s) && !s.view->release.released &&
      s.view->holder_name != c.set().self.name && !NodeIsSilent(s)) {
    // A little less than S: the members' silences did not begin at the same moment.
    const Duration limit = c.set().suspicion * 3 / 4;
    if (c.now - s.seen_at < limit) return "it saw the lock renewed " + Seconds(c.now - s.seen_at) + " ago";
    if (c.now - StreamAt(s) < limit)
      return "it received replication data " + Seconds(c.now - StreamAt(s)) + " ago";
  }
  return "";
}

}  // namespace

void AnswerFreezeWaiters(Context& c, bool ok, const std::string& why, uint64_t to_replay) {
  for (const FreezeAsked& w : c.s.freeze_waiters) {
    const bool fits = w.epoch == c.s.memory.promised;
    FreezeAnswered answer =
        Answer(c, w, ok && fits, ok && !fits ? "another epoch was promised meanwhile" : why);
    if (!ok) answer.to_replay = to_replay;
    c.out.push_back(AnswerFreeze{w.from, std::move(answer)});
  }
  c.s.freeze_waiters.clear();
}

void IngestFreezeAsked(Context& c, const FreezeAsked& e) {
  State& s = c.s;
  std::string refusal = RefuseFreeze(c, e);
  if (!refusal.empty() || s.freeze_waiters.size() >= kMaxWaiters) {
    if (refusal.empty()) refusal = "too many requests";
    c.out.push_back(AnswerFreeze{e.from, Answer(c, e, false, std::move(refusal))});
    // The candidate may know of a change or loss of the record that the local watch missed.
    if (e.cause == Cause::kLost ? Present(s) : e.epoch > s.memory.max_epoch) s.must_read = true;
    return;
  }
  PersistentState& m = s.memory;
  const bool again = s.frozen && m.promised == e.epoch && s.saved.promised == e.epoch;
  m.promised = e.epoch;
  m.max_epoch = std::max(m.max_epoch, e.epoch);
  m.promised_to = e.cause == Cause::kLost ? e.from : "";
  m.detached = true;
  if (e.cause == Cause::kLost) Insert(&m.known, e.from);
  s.following_epoch = 0;
  // Let the candidate finish. If this member began its own freeze now, they could void each other forever.
  // An administrator's failover does not wait: the blocked attempts of four others would leave it no turn.
  // But it does wait for another such failover.
  if (e.from != c.set().self.name && (c.now >= s.forced_until || e.cause == Cause::kForced))
    s.next_attempt = std::max(s.next_attempt, c.now + c.set().freeze_wait * 2);
  if (again && s.saved.promised_to == m.promised_to) {
    c.out.push_back(AnswerFreeze{e.from, Answer(c, e, true, "")});
    return;
  }
  s.freeze_waiters.push_back(e);
  if (s.phase == Phase::kFreezing && e.epoch > s.attempt.epoch)
    SetPhase(c, Phase::kReplica);  // a higher epoch than mine: my attempt is void
  if (!EngineIdle(s) && s.engine.op == EngineOp::kFreeze && s.engine.epoch == e.epoch) return;
  StartEngine(c, s.db.empty ? EngineOp::kRemember : EngineOp::kFreeze, e.epoch);
}

void IngestFreezeAnswered(Context& c, const FreezeAnswered& e) {
  State& s = c.s;
  if (e.ask != s.attempt.ask || s.phase != Phase::kFreezing) return;
  for (const FreezeAnswered& a : s.attempt.answers)
    if (a.from == e.from) return;
  if (s.attempt.answers.size() >= kMaxMembers) return;
  s.memory.max_epoch = std::max(s.memory.max_epoch, e.promised);
  FreezeAnswered a = e;
  if (a.epoch != s.attempt.epoch) a.frozen = false;
  SkipForgottenEpochs(s, &a);
  const std::vector<Name> asked = MembersToAsk(s);
  s.attempt.answers.push_back(std::move(a));
  // The answer may name members that this one does not know. Without a record it needs theirs too.
  for (const Name& n : MembersToAsk(s))
    if (!Contains(asked, n)) AskToFreeze(c, n);
}

void IngestPromiseAsked(Context& c, const PromiseAsked& e) {
  State& s = c.s;
  PromiseAnswered a{e.ask, c.set().self.name, e.epoch, false};
  // Promise only to the known holder, and neither after a freeze nor while an own acquisition may still land.
  const bool holder =
      Present(s) && s.view->holder_name == e.from && s.view->epoch == e.epoch && !s.view->release.released;
  const bool quiet = s.phase == Phase::kReplica && s.writes.unresolved_epoch == 0 &&
                     (StoreIdle(s) || s.store.op == StoreOp::kRead);
  if (holder && quiet && s.memory.promised <= e.epoch) {
    s.promised_until = std::max(s.promised_until, c.now + c.set().lease);
    a.promised = true;
  }
  c.out.push_back(AnswerPromise{e.from, a});
}

void IngestPromiseAnswered(Context& c, const PromiseAnswered& e) {
  State& s = c.s;
  if (e.ask != s.promises.ask || s.promises.ask == 0 || !e.promised) return;
  if (!s.lead || s.view == nullptr || e.epoch != s.view->epoch) return;
  std::vector<Name>& missing = s.promises.missing;
  missing.erase(std::remove(missing.begin(), missing.end(), e.from), missing.end());
  if (!missing.empty()) return;
  // Every possible candidate promised not to take over for L, counted from after promise_sent. That is the
  // same guarantee as a renewal.
  Grant(c, s.promises.sent_at);
  s.promises.ask = 0;
}

void IngestPeer(Context& c, const PeerReport& e) {
  State& s = c.s;
  if (e.name.empty() || e.name == c.set().self.name) return;
  auto it = std::lower_bound(s.peers.begin(), s.peers.end(), e.name);
  if (it == s.peers.end() || it->report.name != e.name) {
    if (s.peers.size() >= kMaxMembers) return;
    it = s.peers.insert(it, Peer{});
  }
  if (!PeerFresh(s, *it, c.now)) it->since = c.now;
  // The record does not change when such a term's database opens, and its commits wait for this member.
  const bool opened = e.leads && e.db_running && (e.lock_changed || !it->report.db_running);
  if (opened && (HasFormerData(s) || (Present(s) && s.view->start))) {
    s.engine_failures = 0;
    s.engine_retry = std::min(s.engine_retry, c.now);
  }
  it->report = e;
  it->at = c.now;
  if (e.leads && e.db_running && e.record_epoch > s.catch_up_to.lineage && e.position.offset != 0)
    s.catch_up_to = {e.record_epoch, e.position.offset, e.position.timeline};
  NoteCaughtUp(s);
  s.memory.max_epoch = std::max({s.memory.max_epoch, e.record_epoch, e.promised});
  if (e.lock_changed || e.record_epoch > s.memory.record_epoch) {
    // A peer's higher epoch is no reason to reread a missing record; only a reported change is.
    if (e.lock_changed || (e.record_epoch > s.memory.record_epoch && s.lock == LockView::kPresent)) {
      s.must_read = true;
      if (e.lock_changed) s.next_read = std::min(s.next_read, c.now);
    }
  }
  if (e.take) s.take_hint = true;
}

}  // namespace mainstay::election
