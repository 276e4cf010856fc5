// The answers of a takeover attempt, and which of them is the best. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_
#define MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_

#include <string>
#include <vector>

#include "lib/election/core_internal.h"

namespace mainstay::election {

inline constexpr int kMostYields = 3;  // to one member, before a candidate stops counting on it

bool NoFailover(const State& s, const Name& n);
std::vector<FreezeAnswered> Answers(const State& s);
std::string DescribeAnswers(const std::vector<FreezeAnswered>& answers);
TakeoverDecision Best(const State& s, const std::vector<FreezeAnswered>& answers, bool by_lineage,
                      const std::vector<const FreezeAnswered*>& counted);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_TAKEOVER_INTERNAL_H_
