// The answers of a takeover attempt, and which of them is the best. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_
#define MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/election/core_internal.h"

namespace mainstay::election {

inline constexpr int kMostYields = 3;        // to one member, before a candidate stops counting on it
inline constexpr int kMostLeasesToWait = 6;  // for a member that may have more, if the rules allow going on

// Orders logs of different histories: by their lineage, then by their length.
using LogKey = std::pair<Epoch, uint64_t>;
inline LogKey KeyOf(const Position& p) { return {p.lineage, p.offset}; }

bool NoFailover(const State& s, const Name& n);
std::vector<FreezeAnswered> Answers(const State& s);
const FreezeAnswered* AnswerOf(const std::vector<FreezeAnswered>& all, const Name& name);  // or null
std::string DescribeAnswers(const std::vector<FreezeAnswered>& answers);
TakeoverDecision Best(const State& s, const std::vector<FreezeAnswered>& answers, bool by_lineage,
                      const std::vector<const FreezeAnswered*>& counted);

// ---- what is known to exist (known_logs.cc), rule S9. `all` includes this member's own answer. ----
bool OnRecordedLog(const State& s, const Name& name, const Position& p);
bool LacksFinalPosition(const State& s, const Position& p);  // that of a primary that has stopped cleanly
bool OlderThanTerm(const State& s, const Position& holder);  // by what the record says of its holder's data
// A member that has more of the holder's log than the holder itself, or null.
const FreezeAnswered* AheadOfHolder(const State& s, const std::vector<FreezeAnswered>& all);
// The members that go before a holder that took the lock without voters and restarted before it opened.
std::vector<const FreezeAnswered*> AheadOfUnopenedHolder(const State& s,
                                                         const std::vector<FreezeAnswered>& all);
// For a decision that rests on data that are not known to be whole: waits for members that may have more.
std::optional<TakeoverDecision> AwaitOtherLogs(const State& s, const std::vector<FreezeAnswered>& all,
                                               bool over, MonoTime now);
// With a sync set: passes over a holder with less than is known to exist, or blocks if nobody has all of it.
std::optional<TakeoverDecision> RefuseOlderData(const State& s, const std::vector<FreezeAnswered>& all,
                                                bool over);
// For a `take` that rests on such data: blocks it beside a new clone with a longer log, or marks it `behind` in `async`.
TakeoverDecision CheckNewClones(const State& s, const std::vector<FreezeAnswered>& all,
                                TakeoverDecision take);
// In `async`: if more is known to exist, turns `take` into a wait for it, or into a takeover that is `behind`.
TakeoverDecision CheckAsyncTakeover(const State& s, const std::vector<FreezeAnswered>& all, bool over,
                                    MonoTime now, TakeoverDecision take);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_
