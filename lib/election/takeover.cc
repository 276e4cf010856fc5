// Failover triggers: when this member may try to take over, and the record it then writes (rules Q1-Q4,
// S5-S7: docs/ARCHITECTURE.md). takeover_decision.cc evaluates the peers' answers.
#include <algorithm>
#include <utility>

#include "lib/election/takeover_internal.h"

namespace mainstay::election {
namespace {

// Approximates the order of takeover_decision.cc from the peers' last heartbeats.
bool Preferred(const State& s, const PeerReport& other, uint64_t offset) {
  if (other.position.offset != offset) return other.position.offset > offset;
  const size_t failed = FailedOpenings(s, s.set->self.name), its_failed = FailedOpenings(s, other.name);
  if (failed != its_failed) return its_failed < failed;
  const uint64_t mine = s.db.to_replay, its = other.to_replay;
  if (mine > its && mine - its > kReplaySlack) return true;
  if (its > mine && its - mine > kReplaySlack) return false;
  if (other.self.priority != s.set->self.priority) return other.self.priority > s.set->self.priority;
  return other.name < s.set->self.name;
}

// How many reachable members are better candidates. Each one delays this member's attempt.
int Rank(const State& s, MonoTime now) {
  if (!s.set->database) {
    int rank = 0;
    for (const Peer& p : s.peers)
      rank += PeerFresh(s, p, now) && p.report.self.priority > s.set->self.priority ? 1 : 0;
    return rank;
  }
  const Position mine = OwnPosition(s);
  int rank = 0;
  for (const Peer& p : s.peers) {
    const PeerReport& r = p.report;
    if (!PeerFresh(s, p, now) || r.self.no_failover || r.empty || r.position.lineage < mine.lineage) continue;
    if (s.view != nullptr && r.name == s.view->holder_name && !s.view->release.complete) continue;
    if (Preferred(s, r, mine.offset)) rank++;
  }
  return rank;
}

// No reachable member has seen the primary recently either.
bool OthersAgree(const State& s, MonoTime now) {
  const Duration limit = s.set->suspicion;
  for (const Peer& p : s.peers) {
    if (!PeerFresh(s, p, now)) continue;
    if (p.report.name == s.view->holder_name) {
      if (p.report.leads) return false;
      continue;
    }
    const Duration since = now - p.at;
    const Duration slack = limit / 8;
    if (p.report.record_epoch == s.view->epoch && p.report.record_age < limit - since - slack) return false;
    if (p.report.stream_age < limit - since - slack) return false;
  }
  return true;
}

std::optional<Cause> PresentCause(const State& s, MonoTime now, MonoTime* since) {
  const Record& r = *s.view;
  const bool own = r.release.from == s.set->self.name || r.holder_name == s.set->self.name;
  const bool wanted = Chosen(s);
  const MonoTime expiry = s.seen_at + LeaseWait(s);
  if (now < s.forced_until && (r.release.released || now >= expiry)) {
    *since = s.seen_at;
    return Cause::kForced;
  }
  // Pause prevents takeovers, but the recorded primary may continue after a restart of its node if it still
  // has this term's data.
  const bool home = r.holder_name == s.set->self.name && s.memory.held == r.epoch && !r.release.released;
  if (r.paused && home && now >= expiry) {
    *since = expiry;
    return Cause::kExpired;
  }
  if (r.paused && !wanted) return std::nullopt;
  if (r.release.released) {
    *since = wanted ? s.seen_at : std::max(s.seen_at, NextOpeningAt(s));
    if (!wanted && r.pending.has_value() && !r.pending->target.empty()) *since += s.set->freeze_wait;
    if (own && !wanted) *since += s.set->freeze_wait * 2;
    // The member that was held must start its database first.
    if (!wanted && r.upgrade.step == Upgrade::Step::kUndoing) *since += LeaseWait(s);
    return Cause::kReleased;
  }
  const bool quorum = QuorumTakeover(s);
  if (quorum && s.frozen && s.memory.promised > r.epoch) {
    *since = s.take_hint ? s.frozen_since : s.frozen_since + s.set->freeze_wait * 2;
    if (now >= *since) return Cause::kFrozen;
  }
  const MonoTime blind = std::max(s.seen_at, StreamAt(s)) + s.set->suspicion;
  const bool dead = NodeIsDead(s, now);
  if (quorum && r.HasVoter(s.set->self.name) && (dead || (now >= blind && OthersAgree(s, now)))) {
    *since = dead ? std::min(blind, s.silence.dead_at) : blind;
    return Cause::kSuspected;
  }
  if (now >= expiry) {
    *since = expiry;
    return Cause::kExpired;
  }
  return std::nullopt;
}

}  // namespace

// The record names this member and nothing was streamed since its winning freeze, so it has the data with
// which the term was to begin (it died between its compare-and-swap and the opening). Or it bootstrapped the
// cluster and restarted before the first opening.
bool UnopenedMine(const State& s) {
  const Record& r = *s.view;
  const PersistentState& m = s.memory;
  if (r.holder_name != s.set->self.name || s.db.empty || !s.db_known) return false;
  if (m.rolled_back && !s.db.unopened) return false;  // no longer the data that won the lock
  // It froze for that epoch or a later one, and could only have followed a record newer than this since.
  // The term of an undo may have changed its epoch unopened, and no other data are on its log.
  Epoch won = r.base > 0 && r.base == r.upgrade.since ? r.base : r.epoch;
  // So may any other term (join.resume).
  if (SyncMode(s) && m.lineage < r.base) won = std::min(won, FirstEpochOfTerm(r).value_or(won));
  // A standby leader begins terms without a freeze, and acknowledges nothing in them.
  if ((m.promised >= won || r.site.following) && m.detached && m.lineage > 0) return true;
  const bool bootstrapped = s.db.unopened || (m.lineage == 0 && m.held == 0 && !s.set->volatile_data);
  // Pre-existing data were not here when a record without a cluster identifier was created.
  const bool unnamed = r.cluster_id.empty() && s.db.prior_history.empty();
  return bootstrapped && (unnamed || r.cluster_id == s.db.system_id);
}

bool NeverOpened(const State& s) { return s.memory.lineage == 0 || s.db.unopened; }

bool SelfComplete(const State& s) {
  const Record& r = *s.view;
  const Position mine = OwnPosition(s);
  if (HasFormerData(s)) return Undoes(s) && mine.offset >= r.upgrade.end;
  if (LacksFinalPosition(s, mine)) return false;
  if (r.holder_name == s.set->self.name) {
    const std::vector<FreezeAnswered> all = Answers(s);
    if (OlderThanTerm(s, mine) || AheadOfHolder(s, all) != nullptr || !AheadOfUnopenedHolder(s, all).empty())
      return false;
    // In-memory data tell their own term, so a holder that never opened its term ranks like any member.
    const auto ahead = [&](const FreezeAnswered& a) {
      return a.frozen && OnLineage(s, a.position) && KeyOf(a.position) > KeyOf(mine);
    };
    if (s.set->volatile_data && std::any_of(all.begin(), all.end(), ahead)) return false;
  }
  if (UnopenedMine(s)) return true;
  if (!OnLineage(s, mine)) return false;
  // The data of the holder itself: whatever was acknowledged in this term was flushed here first.
  if (r.holder_name == s.set->self.name && s.memory.held == r.epoch) return true;
  return r.release.released && r.release.complete && mine.offset >= r.release.final.offset;
}

bool MayHaveEveryWrite(const State& s) {
  if (HasFormerData(s)) return Undoes(s);  // U2: such data lack every write since the upgrade
  const Position mine = OwnPosition(s);
  const std::optional<TermStart>& start = s.view->start;
  const bool of_term_before = start && mine.lineage >= start->former_base && mine.lineage < s.view->epoch;
  return OnLineage(s, mine) || VoterCounts(s, s.set->self.name, mine) || of_term_before || UnopenedMine(s);
}

bool MayLead(const State& s, MonoTime now) {
  const Settings& set = *s.set;
  if (set.self.no_failover || s.memory.fenced || s.shutdown || s.lead) return false;
  if (now < s.promised_until || s.foreign) return false;
  if (Present(s) && s.view->epoch > 0 && set.database && s.view->FindMember(set.self.name) == nullptr)
    return false;
  if (!set.database) return true;
  if (s.db.empty || !s.db_known) return false;
  if (s.lock != LockView::kPresent) return true;
  // With in-memory data the last term's data may be gone everywhere; DecideTakeover handles that.
  if (set.volatile_data) return true;
  // What a bootstrap left before another member created the cluster is as good as no data.
  const bool leftover = s.db.unopened && s.db.prior_history.empty();
  if (leftover && !s.view->cluster_id.empty() && !OfCluster(*s.view, s.db.system_id)) return false;
  return MayHaveEveryWrite(s) || (now < s.forced_until && s.forced_loss);
}

std::optional<Cause> TakeoverCause(const State& s, MonoTime now, MonoTime* since) {
  std::optional<Cause> cause;
  if (s.lock == LockView::kAbsent || s.lock == LockView::kDamaged) {
    *since = s.seen_at + LeaseWait(s);
    // A bare election has no data to lose: creating at once is safe, because acting waits for L (R4).
    const bool missing = s.lock == LockView::kAbsent || ReplacesLowerEpoch(s);
    if (missing && (!s.set->database || InjectedBug(Bug::kCreateNow))) *since = s.seen_at;
    if (now >= *since) cause = Cause::kLost;
  } else if (s.lock == LockView::kPresent) {
    cause = PresentCause(s, now, since);
  }
  if (!cause.has_value()) return cause;
  if (!s.take_hint && !Chosen(s)) *since += s.set->retry / 2 * Rank(s, now);
  return now >= *since ? cause : std::nullopt;
}

// A record without a cluster identifier comes from a bootstrap that opened nothing, so it says nothing about
// which member has data.
bool RecordIsLost(const State& s) {
  return s.attempt.cause == Cause::kLost || s.lock != LockView::kPresent ||
         (s.view->cluster_id.empty() && !UnopenedMine(s));
}

std::vector<Name> KnownMembers(const State& s) {
  std::vector<Name> known = s.memory.known;
  Insert(&known, s.set->self.name);
  if (NeverOpened(s))
    for (const Name& n : s.set->expected) Insert(&known, n);
  for (const FreezeAnswered& a : s.attempt.answers) {
    if (!a.frozen) continue;
    for (const Name& n : a.known) Insert(&known, n);
  }
  return known;
}

std::vector<Name> MembersToAsk(const State& s) {
  std::vector<Name> ask = RecordIsLost(s) ? KnownMembers(s) : s.memory.known;
  if (Present(s))
    for (const Member& m : s.view->members) Insert(&ask, m.name);
  std::erase(ask, s.set->self.name);
  return ask;
}

void AskToFreeze(Context& c, const Name& name) {
  State& s = c.s;
  const Peer* p = FindPeer(s, name);
  const Member* m = s.view == nullptr ? nullptr : s.view->FindMember(name);
  std::string address = p != nullptr ? p->report.self.peer_address : m != nullptr ? m->peer_address : "";
  c.out.push_back(SendFreeze{s.attempt.ask, name, std::move(address), s.attempt.epoch, s.attempt.cause});
  s.attempt.asked++;
}

void StartAttempt(Context& c, Cause cause) {
  State& s = c.s;
  s.attempt = Attempt{};
  s.attempt.ask = s.next_id++;
  s.attempt.cause = cause;
  s.attempt.version = s.version;
  s.attempt.started = c.now;
  if (Present(s) && s.view->release.released && s.view->pending && s.view->pending->id != kShutdownRequest)
    s.attempt.handed_over_by = s.view->holder_name;
  const Epoch recorded = s.view == nullptr ? 0 : s.view->epoch;
  Epoch epoch = std::max({recorded + 1, s.memory.record_epoch + 1, s.memory.max_epoch});
  const bool taken = !s.memory.promised_to.empty() && s.memory.promised_to != s.set->self.name;
  if (taken) epoch = s.memory.max_epoch + 1;
  if (cause == Cause::kLost || EpochsSkipped(s)) epoch = LostEpoch(s);
  s.attempt.epoch = epoch;
  s.take_hint = false;
  if (!c.set().database) return;
  for (const Name& n : MembersToAsk(s)) AskToFreeze(c, n);
  PersistentState& m = s.memory;
  const bool again = s.frozen && m.promised == epoch && s.saved.promised == epoch && cause != Cause::kLost;
  m.promised = epoch;
  m.max_epoch = std::max(m.max_epoch, epoch);
  m.promised_to = cause == Cause::kLost ? c.set().self.name : "";
  m.detached = true;
  s.following_epoch = 0;
  if (again) {
    s.attempt.self_frozen = true;
    return;
  }
  StartEngine(c, EngineOp::kFreeze, epoch);
}

Record AcquiredRecord(const Context& c) {
  const State& s = c.s;
  Record r;
  if (s.view != nullptr) {
    r = NextRecord(c);
  } else {
    State& mutable_view = c.s;
    mutable_view.view = std::make_shared<const Record>();
    r = NextRecord(c);
    mutable_view.view.reset();
    r.durability = WantedDurability(s);
    r.durability_asked = s.memory.durability_asked;
    r.site = s.memory.site;
    r.upgrade = s.memory.upgrade;
  }
  // A cluster that begins with a source follows it, even if its data were there before: they may be a copy.
  const bool begins = s.memory.cluster_id.empty() && (s.view == nullptr || s.view->cluster_id.empty());
  // Data that have streamed under that record are this cluster's own.
  const bool streamed = s.view != nullptr && !s.set->volatile_data && s.memory.lineage == s.view->epoch;
  if (begins && !streamed && s.set->has_source && !r.site.following) r.site = FirstSite(s);
  if (r.site.following) r.durability = Durability::kAsync;
  r.holder = s.set->identity;
  r.holder_name = s.set->self.name;
  r.epoch = s.attempt.epoch;
  // Without voters, the new term's log begins when its database opens (NextRecord then raises the base). Until
  // then the term has no acknowledged write, and the last term's members still count.
  if (s.attempt.cause == Cause::kLost || s.view == nullptr) r.base = s.memory.lineage;
  if (s.admin.has_value() && s.admin->kind == AdminKind::kResume) r.paused = false;
  r.voters.clear();
  r.freeze = 0;
  r.start.reset();
  r.pending.reset();
  r.release = Release{};
  NoteTakenData(s, &r);
  r.cluster_id = !s.db.system_id.empty() ? s.db.system_id : s.memory.cluster_id;
  r.history.push_back(HistoryEntry{r.epoch, r.holder_name, s.last_reason, 0});
  if (r.history.size() > kMaxHistory) r.history.erase(r.history.begin());
  return r;
}

}  // namespace mainstay::election
