// The first standbys of a term (rule S8: docs/ARCHITECTURE.md).
//
// The write that begins a term names its voters, so its database never opens without standbys. None of them has
// more log than the new holder, so whatever one of them has beyond Record::start is of this term. That makes their
// positions comparable before they have noted the new lineage, and shows when a voter lacks earlier writes.
// A frozen position is the end of a whole record, because that is where the new log branches off.
#include <algorithm>

#include "lib/election/takeover_internal.h"

namespace mainstay::election {
namespace {

const FreezeAnswered* FrozenAnswer(const State& s, const Name& name) {
  const FreezeAnswered* answer = AnswerOf(s.attempt.answers, name);
  return answer != nullptr && answer->frozen ? answer : nullptr;
}

// Without the record, or against its rules, only equal lineages are known to be one log.
bool IgnoresRecord(const State& s) { return RecordIsLost(s) || (s.forced_loss && !SelfComplete(s)); }

bool StoppedCleanly(const State& s, const Name& name) {
  const Release& release = s.view->release;
  return release.released && release.complete && release.from == name &&
         release.final.offset <= s.frozen_at.offset;
}

// The holder that handed over takes longer to freeze than a takeover waits. After a switchover it comes back
// at once; after a shutdown or a fence it does not.
bool ExpectedUnfrozen(const Context& c, const Member& m) {
  const Record& r = *c.s.view;
  const bool stays = m.name != r.holder_name || (r.pending && r.pending->id != kShutdownRequest);
  const Peer* p = FindPeer(c.s, m.name);
  // This agent has just started. A member that is down leaves the sync set as usual.
  // If epochs were skipped, the record may be an old one, and that member may have led since.
  const bool next_epoch = c.s.attempt.epoch == r.epoch + 1;
  if (p == nullptr) return next_epoch && stays && (r.HasVoter(m.name) || m.name == r.holder_name);
  const PeerReport& report = p->report;
  if (!PeerFresh(c.s, *p, c.now) || report.empty) return false;
  if (!r.HasVoter(m.name) && report.position.lineage != r.epoch) return false;
  // After a crash it may have the first part of a record, which an older agent counts when it freezes.
  if (report.position.offset > c.s.frozen_at.offset) return false;
  const Member* recorded = r.FindMember(m.name);
  if (recorded != nullptr && recorded->incarnation != m.incarnation) return true;  // it is starting
  return m.name == r.holder_name ? stays : r.HasVoter(m.name) || report.db_running;
}

// After a takeover, a member whose agent answers is about to start its server. Its freeze shows nothing to the
// contrary: a slow start outlasts that and its answer. The former holder is waited for only if it has frozen,
// because after a crash it may need a rewind first.
bool MayBeStarting(const State& s, const PeerReport& peer) {
  if (!s.frozen || peer.empty) return false;
  const std::vector<HistoryEntry>& terms = s.view->history;
  if (terms.size() >= 2 && terms[terms.size() - 2].holder != peer.name) return true;
  const FreezeAnswered* its = AnswerOf(s.attempt.answers, peer.name);
  if (its == nullptr) return false;
  // A switchover whose stop was not clean: that holder replays only what it wrote since its checkpoint.
  if (its->to_replay != 0) return peer.name == s.attempt.handed_over_by;
  return its->frozen && its->promised == s.view->epoch;
}

bool MayVote(const Record& r, const Member& m) {
  return m.name != r.holder_name && m.name != r.upgrade.held && !m.no_failover && !m.data_nonce.empty();
}

// Returns false if the term must begin without voters. `complete` of them have every earlier write.
bool Begin(const State& s, std::vector<Name> voters, int32_t complete, TermStart start, Record* r) {
  const auto size = static_cast<int32_t>(voters.size());
  const int32_t k = std::min(s.set->sync_count, size);
  const Durability wanted = WantedDurability(s);
  if (k == 0 || r->durability == Durability::kAsync || wanted == Durability::kAsync) return false;
  if (k < s.set->sync_count && r->durability == Durability::kStrict) return false;
  if (InjectedBug(Bug::kOpenAlone)) return false;
  r->voters = std::move(voters);
  r->freeze = size - k + 1;
  start.covered = size - complete < r->freeze;
  r->start = start;
  r->base = r->epoch;
  return true;
}

}  // namespace

bool VoterCounts(const State& s, const Name& name, const Position& p) {
  if (!s.view->HasVoter(name)) return false;
  return OnLineage(s, p) || (s.view->start && p.lineage > 0 && p.lineage <= s.view->epoch);
}

bool HasEarlierWrites(const Record& r, const Position& p) {
  return r.start && p.lineage >= r.start->former_base && p.lineage <= r.epoch && p.offset >= r.start->offset;
}

// A running standby's answer takes about as long as the own freeze. A member that has just come back starts its
// server first, which is worth the wait only if the term would otherwise begin without a standby.
MonoTime StandbysAwaitedUntil(const State& s, MonoTime now) {
  if (!Present(s) || !SyncMode(s)) return {};
  const std::vector<FreezeAnswered>& answers = s.attempt.answers;
  const bool has_standby = std::any_of(answers.begin(), answers.end(), [&](const FreezeAnswered& a) {
    const Member* m = s.view->FindMember(a.from);
    return a.frozen && a.position.offset > 0 && m != nullptr && !m->no_failover;
  });
  // After a switchover without a clean stop, only its answer shows whether the former holder can stream.
  const Record& r = *s.view;
  const bool holder_needed = !has_standby && r.release.released && !r.release.complete && r.pending &&
                             r.pending->id != kShutdownRequest;
  MonoTime until;
  for (const Peer& p : s.peers) {
    const Name& name = p.report.name;
    if (!PeerFresh(s, p, now) || (name == r.holder_name && !holder_needed) || r.FindMember(name) == nullptr)
      continue;
    if (std::any_of(answers.begin(), answers.end(), [&](const FreezeAnswered& a) { return a.from == name; }))
      continue;
    if (p.report.db_running && name != r.holder_name) {
      until = std::max(until, s.attempt.started + s.set->retry / 2);
    } else if (!has_standby && !p.report.empty && !p.report.fenced && !p.report.self.no_failover) {
      until = std::max(until, s.attempt.started + s.set->freeze_wait);
    }
  }
  return until;
}

void NameFrozenVoters(const Context& c, Record* r) {
  const State& s = c.s;
  const Position& mine = s.frozen_at;
  if (!c.set().database || mine.lineage == 0 || HasFormerData(s)) return;
  const bool by_lineage = IgnoresRecord(s), whole = !by_lineage && SelfComplete(s);
  // If this member's volume may be an older snapshot, one that has not answered may have more (S9).
  const bool others_behind = whole && (DataAreWhole(s) || s.view->release.complete);
  const Epoch former_base = by_lineage ? mine.lineage : std::max(s.view->base, s.memory.lineage);
  const auto comparable = [&](const Name& name, const Position& p) {
    if (by_lineage) return p.lineage == mine.lineage;
    return (p.lineage >= former_base && p.lineage <= s.view->epoch) || VoterCounts(s, name, p);
  };
  std::vector<Name> voters;
  int32_t complete = 0;
  size_t prefixes = 0;  // members whose logs are known to be a part of this one's
  for (const Member& m : r->members) {
    if (m.name == r->holder_name) continue;
    const FreezeAnswered* a = FrozenAnswer(s, m.name);
    const bool frozen = a != nullptr && comparable(m.name, a->position) && a->position.offset <= mine.offset;
    const bool stopped = a == nullptr && whole && StoppedCleanly(s, m.name);
    prefixes += frozen || stopped ? 1 : 0;
    if (!MayVote(*r, m) || !(frozen || (a == nullptr && others_behind && ExpectedUnfrozen(c, m)))) continue;
    voters.push_back(m.name);
    const uint64_t end = frozen ? a->position.offset : stopped ? s.view->release.final.offset : 0;
    complete += end == mine.offset ? 1 : 0;
  }
  const Epoch base = r->base;
  if (!Begin(s, std::move(voters), complete, {.offset = mine.offset, .former_base = former_base}, r)) return;
  // Nobody has diverged, so the former log goes on. Older agents then count the voters under their former lineage.
  if (whole && !s.view->start && prefixes + 1 == r->members.size()) r->base = base;
}

void NameStreamingVoters(const Context& c, uint64_t offset, Record* r) {
  const State& s = c.s;
  std::vector<Name> voters;
  for (const Member& m : r->members) {
    // The last probe of a database that stops may have seen no standby.
    const bool streamed = s.view->HasVoter(m.name) ||
                          std::any_of(s.standbys.begin(), s.standbys.end(),
                                      [&](const auto& h) { return h.name == m.name && h.streaming; });
    const Peer* p = FindPeer(s, m.name);
    if (streamed && MayVote(*r, m) && p != nullptr && PeerFresh(s, *p, c.now)) voters.push_back(m.name);
  }
  Begin(s, std::move(voters), 0, {.offset = offset, .former_base = r->epoch}, r);
}

SyncNames RunningStandbys(const Context& c) {
  const State& s = c.s;
  SyncNames out;
  if (!SyncMode(s) || WantedDurability(s) == Durability::kAsync || InjectedBug(Bug::kOpenAlone)) return out;
  for (const Member& m : s.view->members) {
    const Peer* p = FindPeer(s, m.name);
    if (!MayVote(*s.view, m)) continue;
    // This agent has just started. If that member is still silent when the database is open, it is dropped at once.
    if (p == nullptr) out.names.push_back(m.name);
    if (p == nullptr || !PeerFresh(s, *p, c.now)) continue;
    const PeerReport& report = p->report;
    // An agent knows nothing of its data until its shim answers, and in a pod the agent starts first.
    const bool ours = report.system_id == s.view->cluster_id, unknown = report.system_id.empty();
    const bool runs = (ours && report.db_running) || ((ours || unknown) && MayBeStarting(s, report));
    if (runs && !report.fenced && !report.leads) out.names.push_back(m.name);
  }
  out.k = std::min(c.set().sync_count, static_cast<int32_t>(out.names.size()));
  return out;
}

void EndTermStart(const State& s, Record* r) {
  if (!r->start) return;
  r->start.reset();
  r->base = s.memory.lineage;
}

}  // namespace mainstay::election
