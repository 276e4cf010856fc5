// A volume can come back as an older snapshot, together with the member's persistent state. So a member's own
// data prove nothing after a restart, and are checked against the lock and the other members' logs (rules S9 and
// S10: docs/ARCHITECTURE.md).
#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/election/takeover_internal.h"

namespace mainstay::election {
namespace {

// A cluster that follows acknowledges no writes, and the positions of another major version are of another log.
bool ComparesLogs(const State& s) {
  return Present(s) && s.set->database && !s.view->site.following && !HasFormerData(s) &&
         !InjectedBug(Bug::kTrustsVolume);
}

bool EndIsRecorded(const Record& r) { return r.release.released && r.release.complete; }

// How long the holder's log was when it took the lock without voters; 0: not recorded.
uint64_t TakenAt(const Record& r) { return FirstEpochOfTerm(r) ? r.history.back().offset : 0; }

// All of that log was on the holder's disk. In a term without voters the former term's members are still on the
// lineage until the holder opens, and may have more than it took over with.
bool CameFromHolder(const State& s, const FreezeAnswered& a) {
  const Record& r = *s.view;
  if (!a.frozen || !OnRecordedLog(s, a.from, a.position)) return false;
  return !r.voters.empty() || a.position.lineage >= FirstEpochOfTerm(r).value_or(r.epoch);
}

bool Frozen(const FreezeAnswered* a) { return a != nullptr && a->frozen; }

// Until when a member that has not told where its log ends is waited for.
MonoTime AwaitedUntil(const State& s, const Name& name, const FreezeAnswered* answer, MonoTime now) {
  const Duration lease = LeaseWait(s);
  const MonoTime limit = s.seen_at + lease * kMostLeasesToWait;
  const Peer* p = FindPeer(s, name);
  // After a power cut the members come back one by one. A replica must not wait for a primary that is down.
  if (p == nullptr || !PeerFresh(s, *p, now))
    return s.view->holder_name == s.set->self.name ? s.seen_at + lease : MonoTime();
  if (p->report.empty || !OnRecordedLog(s, name, p->report.position)) return {};
  if (answer != nullptr && answer->to_replay != 0) return limit;
  return std::min(limit, std::max(s.seen_at, p->since) + lease * 2);  // its server may be starting
}

std::string AcceptLossOn(const State& s, const std::vector<FreezeAnswered>& all) {
  const FreezeAnswered* longest = nullptr;
  for (const FreezeAnswered& a : all) {
    if (!a.frozen || !OnRecordedLog(s, a.from, a.position)) continue;
    if (longest == nullptr || a.position.offset > longest->position.offset) longest = &a;
  }
  return "run `mainstay failover " + (longest == nullptr ? s.set->self.name : longest->from) +
         " --accept-loss`";
}

}  // namespace

bool OnRecordedLog(const State& s, const Name& name, const Position& p) {
  return OnLineage(s, p) || VoterCounts(s, name, p);
}

void NoteCaughtUp(State& s) {
  const Position mine = OwnPosition(s);
  const Position& target = s.catch_up_to;
  if (target.offset != 0 && mine.lineage >= target.lineage && mine.offset >= target.offset)
    s.caught_up = true;
}

bool DataAreWhole(const State& s) { return s.set->volatile_data ? !s.memory.rolled_back : s.caught_up; }

bool LacksFinalPosition(const State& s, const Position& p) {
  return ComparesLogs(s) && EndIsRecorded(*s.view) && p.offset < s.view->release.final.offset;
}

// The record shows where the term's log starts, and later that it has begun. An upgrade and its undoing begin a term
// with data that have not been in any, and in-memory data tell their term by themselves.
bool OlderThanTerm(const State& s, const Position& holder) {
  const Record& r = *s.view;
  if (!ComparesLogs(s) || s.set->volatile_data || (r.base > 0 && r.base == r.upgrade.since)) return false;
  if (r.start) return holder.offset < r.start->offset;
  if (holder.offset < TakenAt(r)) return true;
  return r.base >= FirstEpochOfTerm(r).value_or(r.epoch) && holder.lineage < r.base;
}

const FreezeAnswered* AheadOfHolder(const State& s, const std::vector<FreezeAnswered>& all) {
  if (!ComparesLogs(s) || EndIsRecorded(*s.view)) return nullptr;
  const FreezeAnswered* holder = AnswerOf(all, s.view->holder_name);
  if (!Frozen(holder)) return nullptr;
  const auto it = std::find_if(all.begin(), all.end(), [&](const FreezeAnswered& a) {
    return CameFromHolder(s, a) && a.position.offset > holder->position.offset;
  });
  return it == all.end() ? nullptr : &*it;
}

// Nothing was acknowledged in that term, so the log of the term before is still the latest. The holder may have
// won it with an older volume while the others were away, or may have got one since.
std::vector<const FreezeAnswered*> AheadOfUnopenedHolder(const State& s,
                                                         const std::vector<FreezeAnswered>& all) {
  const Record& r = *s.view;
  const FreezeAnswered* holder = AnswerOf(all, r.holder_name);
  if (!ComparesLogs(s) || EndIsRecorded(r) || !r.voters.empty() || TakenAt(r) == 0) return {};
  if (!Frozen(holder) || holder->whole || holder->position.offset == 0) return {};
  const Epoch term = r.history.back().epoch;
  const auto opened = [&](const FreezeAnswered& a) { return a.position.lineage >= term; };
  if (r.base >= term || r.base == r.upgrade.since || std::any_of(all.begin(), all.end(), opened)) return {};
  // An earlier term without voters may have opened and acknowledged writes before it could raise the record's base.
  // A longer log from before that term lacks them.
  Epoch latest = 0;
  for (const FreezeAnswered& a : all)
    if (OnLineage(s, a.position)) latest = std::max(latest, a.position.lineage);
  std::vector<const FreezeAnswered*> ahead;
  for (const FreezeAnswered& a : all) {
    const uint64_t end = a.position.offset;
    if (a.frozen && a.position.lineage == latest && OnLineage(s, a.position) &&
        end > holder->position.offset && end >= TakenAt(r))
      ahead.push_back(&a);
  }
  return ahead;
}

std::optional<TakeoverDecision> AwaitOtherLogs(const State& s, const std::vector<FreezeAnswered>& all,
                                               bool over, MonoTime now) {
  if (!ComparesLogs(s) || EndIsRecorded(*s.view)) return std::nullopt;
  for (const Member& m : s.view->members) {
    const FreezeAnswered* answer = AnswerOf(all, m.name);
    if (Frozen(answer) || m.name == s.view->upgrade.held || now >= AwaitedUntil(s, m.name, answer, now))
      continue;
    return TakeoverDecision{
        answer == nullptr && !over ? TakeoverDecision::kWait : TakeoverDecision::kBlocked, "",
        "waiting for " + m.name +
            " to tell where its log ends, because members have restarted and a volume may "
            "be older than it was (" +
            DescribeAnswers(all) + ")"};
  }
  return std::nullopt;
}

std::optional<TakeoverDecision> RefuseOlderData(const State& s, const std::vector<FreezeAnswered>& all,
                                                bool over) {
  if (!SyncMode(s)) return std::nullopt;
  const Record& r = *s.view;
  const bool answers_due = s.attempt.answers.size() < s.attempt.asked && !over;
  const TakeoverDecision wait{TakeoverDecision::kWait, "", "waiting for the others"};
  if (const auto ahead = AheadOfUnopenedHolder(s, all); !ahead.empty())
    return answers_due ? wait : Best(s, all, false, ahead);
  const FreezeAnswered* holder = AnswerOf(all, r.holder_name);
  if (r.voters.empty() && !EndIsRecorded(r) && Frozen(holder) && holder->position.offset != 0 &&
      (OlderThanTerm(s, holder->position) || AheadOfHolder(s, all) != nullptr)) {
    if (answers_due) return wait;
    return TakeoverDecision{
        TakeoverDecision::kBlocked, "",
        "the volume of " + r.holder_name +
            " is older than its last term, in which it may have acknowledged writes alone (" +
            DescribeAnswers(all) + "); give it its latest volume back, or " + AcceptLossOn(s, all)};
  }
  const bool somebody_has_it = std::any_of(all.begin(), all.end(), [&](const FreezeAnswered& a) {
    return a.frozen && OnRecordedLog(s, a.from, a.position) && !LacksFinalPosition(s, a.position);
  });
  if (somebody_has_it || !LacksFinalPosition(s, s.frozen_at)) return std::nullopt;
  if (answers_due) return wait;
  return TakeoverDecision{
      TakeoverDecision::kBlocked, "",
      r.release.from + " stopped at log position " + std::to_string(r.release.final.offset) +
          ", and no member that answers has its log up to there (" + DescribeAnswers(all) + "); start " +
          r.release.from + " with its latest volume, or " + AcceptLossOn(s, all)};
}

// A member notes its lineage only after it has begun to stream. Until then it cannot take over itself, because it
// may be a clone of an earlier primary.
TakeoverDecision CheckNewClones(const State& s, const std::vector<FreezeAnswered>& all,
                                TakeoverDecision take) {
  if (take.choice != TakeoverDecision::kTake || !ComparesLogs(s) || s.set->volatile_data ||
      EndIsRecorded(*s.view))
    return take;
  const auto clone = std::find_if(all.begin(), all.end(), [&](const FreezeAnswered& a) {
    const Peer* p = FindPeer(s, a.from);
    const bool of_cluster =
        a.prior_history.empty() && (p == nullptr || p->report.system_id == s.view->cluster_id);
    return a.frozen && of_cluster && a.position.lineage == 0 && a.position.offset > s.frozen_at.offset;
  });
  if (clone == all.end()) return take;
  take.behind = true;
  if (!SyncMode(s)) return take;
  return {TakeoverDecision::kBlocked, "",
          clone->from +
              " was just cloned, and has a longer log than the members that have restarted since (" +
              DescribeAnswers(all) + "); start " + s.view->holder_name + " with its latest volume, or " +
              AcceptLossOn(s, all)};
}

TakeoverDecision CheckAsyncTakeover(const State& s, const std::vector<FreezeAnswered>& all, bool over,
                                    MonoTime now, TakeoverDecision take) {
  if (!ComparesLogs(s)) return take;
  const Record& r = *s.view;
  const FreezeAnswered* stopped = AnswerOf(all, r.release.from);
  // In-memory data that were loaded from files know only a lower bound of their position, so even the files that
  // the primary saved at its stop may fall short of the final position. Files of an earlier term are not those.
  const bool best_files = s.memory.rolled_back && Frozen(stopped) && stopped->position.offset != 0 &&
                          stopped->position.lineage >= r.release.final.lineage;
  const bool lacks_end = LacksFinalPosition(s, s.frozen_at) && !best_files;
  if (lacks_end && !Frozen(stopped) && now < s.seen_at + LeaseWait(s) * kMostLeasesToWait) {
    const bool asked = !over && stopped == nullptr;
    return {asked ? TakeoverDecision::kWait : TakeoverDecision::kBlocked, "",
            "waiting up to " + Seconds(LeaseWait(s) * kMostLeasesToWait) + " for " + r.release.from +
                ", which stopped at log position " + std::to_string(r.release.final.offset) +
                ", further than any member that answers (" + DescribeAnswers(all) +
                "); to give up the rest now, " + AcceptLossOn(s, all)};
  }
  take.behind =
      lacks_end || std::any_of(all.begin(), all.end(), [&](const FreezeAnswered& a) {
        // In-memory data of an older term may be longer without having anything of the last one.
        const bool comparable = !s.set->volatile_data || a.position.lineage >= s.frozen_at.lineage;
        return a.frozen && comparable && OnLineage(s, a.position) && a.position.offset > s.frozen_at.offset;
      });
  if (lacks_end) take.why += "; " + r.release.from + " stopped at " + std::to_string(r.release.final.offset);
  return CheckNewClones(s, all, std::move(take));
}

// A primary flushes its log before it sends it, so a replica never has more than the primary that it streamed
// from. Only a takeover by another member, a restore or an upgrade leaves it with a log that may be discarded.
bool PrimaryMustHaveLocalLog(const State& s) {
  const Record& r = *s.view;
  const Epoch lineage = s.memory.lineage;
  if (!ComparesLogs(s) || s.set->volatile_data || lineage <= s.memory.held || lineage > r.epoch) return false;
  const auto next = std::find_if(r.history.begin(), r.history.end(),
                                 [&](const HistoryEntry& term) { return term.epoch > lineage; });
  if (next == r.history.begin() || lineage < r.site.since) return false;
  // In `async`, a record that was created again skips a block of epochs, and may lack the terms of other members.
  if (!SyncMode(s) && std::prev(next)->epoch / kEpochBlock != r.epoch / kEpochBlock) return false;
  // A standby may stream in a term before it notes that, so each later term must be this primary's too.
  return std::prev(next)->holder == r.holder_name &&
         std::all_of(next, r.history.end(), [&](const HistoryEntry& term) {
           return term.holder == r.holder_name && term.reason == kTakeRow;
         });
}

}  // namespace mainstay::election
