// Ranks the members' frozen positions in a failover. takeover_decision.cc says which of them count.
#include <algorithm>
#include <utility>

#include "lib/election/takeover_internal.h"

namespace mainstay::election {
namespace {

// Sort key of a log: its lineage (if `by_lineage`), then its length.
LogKey Log(const FreezeAnswered& a, bool by_lineage) {
  return by_lineage ? KeyOf(a.position) : LogKey(0, a.position.offset);
}

// `least`: the smallest replay backlog among the members with the longest log.
bool Better(const State& s, const FreezeAnswered& a, const FreezeAnswered& b, bool by_lineage,
            uint64_t least) {
  if (Log(a, by_lineage) != Log(b, by_lineage)) return Log(a, by_lineage) > Log(b, by_lineage);
  // Members with a full volume go last, then those that recently failed to open their database.
  if (a.full != b.full) return b.full;
  const size_t failed_a = FailedOpenings(s, a.from), failed_b = FailedOpenings(s, b.from);
  if (failed_a != failed_b) return failed_a < failed_b;
  const auto more = [least](const FreezeAnswered& m) { return m.to_replay - std::min(least, m.to_replay); };
  if ((more(a) > kReplaySlack) != (more(b) > kReplaySlack)) return more(b) > kReplaySlack;
  auto priority = [&](const Name& n) {
    if (n == s.set->self.name) return s.set->self.priority;
    const Peer* p = FindPeer(s, n);
    return p == nullptr ? 0 : p->report.self.priority;
  };
  if (priority(a.from) != priority(b.from)) return priority(a.from) > priority(b.from);
  // The other member may not know that the record is lost, so the candidate wins the tie.
  if (by_lineage && (a.from == s.set->self.name) != (b.from == s.set->self.name))
    return a.from == s.set->self.name;
  // Compare in coarse steps, so that momentary differences decide nothing.
  constexpr uint64_t kStep = kReplaySlack / 16;
  if (more(a) / kStep != more(b) / kStep) return more(a) < more(b);
  return a.from < b.from;
}

// Stop yielding to a member that is not ahead after kMostYields attempts. It may be unable to reach the lock,
// which this candidate has just read.
bool WaitedEnough(const State& s, const FreezeAnswered& best, bool by_lineage,
                  const std::vector<const FreezeAnswered*>& counted) {
  if (s.yielded.times < kMostYields || s.yielded.to != best.from || s.yielded.version != s.version)
    return false;
  const Name& self = s.set->self.name;
  return !s.set->self.no_failover && std::any_of(counted.begin(), counted.end(), [&](const auto* a) {
    return a->from == self && a->position.offset == best.position.offset &&
           (!by_lineage || a->position.lineage == best.position.lineage);
  });
}

// The best of `able`: the longest log, then the tie-breakers of Better().
const FreezeAnswered* BestRanked(const State& s, const std::vector<const FreezeAnswered*>& able,
                                 bool by_lineage) {
  LogKey longest;
  for (const FreezeAnswered* a : able) longest = std::max(longest, Log(*a, by_lineage));
  uint64_t least = UINT64_MAX;
  for (const FreezeAnswered* a : able)
    if (Log(*a, by_lineage) == longest) least = std::min(least, a->to_replay);
  return *std::min_element(able.begin(), able.end(), [&](const auto* a, const auto* b) {
    return Better(s, *a, *b, by_lineage, least);
  });
}

}  // namespace

bool NoFailover(const State& s, const Name& n) {
  if (n == s.set->self.name) return s.set->self.no_failover;
  if (const Peer* p = FindPeer(s, n); p != nullptr) return p->report.self.no_failover;
  const Member* m = s.view == nullptr ? nullptr : s.view->FindMember(n);
  return m != nullptr && m->no_failover;
}

// All answers, including this member's own.
std::vector<FreezeAnswered> Answers(const State& s) {
  std::vector<FreezeAnswered> all = s.attempt.answers;
  if (s.attempt.self_frozen) {
    FreezeAnswered me;
    me.from = s.set->self.name;
    me.epoch = s.attempt.epoch;
    me.frozen = true;
    me.position = s.frozen_at;
    me.to_replay = s.db.to_replay;
    me.whole = DataAreWhole(s);
    me.full = s.db.full;
    me.prior_history = s.db.prior_history;
    all.push_back(std::move(me));
  }
  return all;
}

const FreezeAnswered* AnswerOf(const std::vector<FreezeAnswered>& all, const Name& name) {
  const auto it = std::find_if(all.begin(), all.end(), [&](const auto& a) { return a.from == name; });
  return it == all.end() ? nullptr : &*it;
}

std::string DescribeAnswers(const std::vector<FreezeAnswered>& answers) {
  std::string out;
  for (const FreezeAnswered& a : answers) {
    if (!out.empty()) out += ", ";
    out += a.from;
    out += a.frozen
               ? " frozen at " + std::to_string(a.position.lineage) + ":" + std::to_string(a.position.offset)
               : " refused (" + a.refusal + ")";
  }
  return out.empty() ? "nobody answered" : out;
}

// Picks the best of `counted`: this member takes over if it is the best, and yields otherwise. `by_lineage`:
// the members may have different histories. For in-memory data the lineage is the term that the data belong
// to (DbReport::term), so the newest lineage wins, then the longest log, like Raft's last term and index.
// What an older term wrote after the next one opened does not count.
TakeoverDecision Best(const State& s, const std::vector<FreezeAnswered>& answers, bool by_lineage,
                      const std::vector<const FreezeAnswered*>& counted) {
  std::vector<const FreezeAnswered*> able;
  const bool ranked = by_lineage || s.set->volatile_data;
  uint64_t longest = 0;
  LogKey newest;
  for (const FreezeAnswered* a : counted) {
    longest = std::max(longest, a->position.offset);
    newest = std::max(newest, KeyOf(a->position));
    // Lineage 0 with data: a new cluster that was never opened; eligible if no member has more.
    if (!NoFailover(s, a->from) && (a->position.lineage != 0 || a->position.offset != 0)) able.push_back(a);
  }
  if (able.empty())
    return {TakeoverDecision::kBlocked, "", "no eligible member has the data: " + DescribeAnswers(answers)};
  const FreezeAnswered* best = BestRanked(s, able, ranked);
  // Offsets of different lineages are not comparable, so the winner needs the longest log of the newest one.
  // Data that were never opened would become a second cluster beside those that were.
  const bool second_cluster = best->position.lineage == 0 && newest.first != 0;
  const bool stands = SyncMode(s) || !by_lineage || NewerDataMayExist(s) || second_cluster;
  const bool behind = ranked ? stands && KeyOf(best->position) < newest : best->position.offset < longest;
  if (behind)
    return {TakeoverDecision::kBlocked, "",
            "the most up-to-date member is not eligible as primary: " + DescribeAnswers(answers)};
  if (InjectedBug(Bug::kNotBest)) return {TakeoverDecision::kTake, s.set->self.name, "any"};
  if (best->from == s.set->self.name) return {TakeoverDecision::kTake, best->from, DescribeAnswers(answers)};
  if (WaitedEnough(s, *best, ranked, counted))
    return {TakeoverDecision::kTake, s.set->self.name,
            best->from + " had priority but did not take over; " + DescribeAnswers(answers)};
  if (const Peer* p = FindPeer(s, best->from);
      p != nullptr && p->report.fenced && best->position.offset > s.frozen_at.offset)
    return {TakeoverDecision::kBlocked, "",
            best->from + " has the most data, but is fenced (" + DescribeAnswers(answers) +
                "); run `mainstay unfence " + best->from +
                "`, or stop its agent and run `mainstay failover --accept-loss`"};
  return {TakeoverDecision::kYield, best->from, DescribeAnswers(answers)};
}

}  // namespace mainstay::election
