// The election's local invariants: what holds for one member after every Step, whatever the lock, the peers, the
// database or the stored state say. A violation is a bug in the core. The invariants of a whole cluster are in
// test/sim/invariants.cc.
#ifndef MAINSTAY_LIB_ELECTION_INVARIANTS_H_
#define MAINSTAY_LIB_ELECTION_INVARIANTS_H_

#include <vector>

#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/state.h"

namespace mainstay::election {

// Takes the result of a Step and the `now` that it was given. Returns what is wrong, or null; it does not
// allocate. After a violation, execute none of the actions and step no more: the permission then runs out.
const char* ViolatedInvariant(const State& state, const std::vector<Action>& actions, MonoTime now);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_INVARIANTS_H_
