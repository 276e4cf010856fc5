// A violation stops a database. So nothing belongs here that an input can break: not the order of the stored
// epochs (the file may be edited), not the sync set (so may the record), nothing that a probe or a peer reports.
#include "lib/election/invariants.h"

#include <algorithm>
#include <variant>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

bool PartsFitPhase(const State& s) {
  const auto in = [&s](uint32_t phases) { return (phases & In(s.phase)) != 0; };
  return s.opening.has_value() == in(kOpeningPhases) && s.handover.has_value() == in(In(Phase::kHandover)) &&
         s.demotion.has_value() == in(kDemotionPhases) && (!s.probation || in(kProbationPhases));
}

bool OpensDatabase(const Action& action) {
  const auto* request = std::get_if<EngineRequest>(&action);
  return request != nullptr && (request->op == EngineOp::kPromote || request->op == EngineOp::kReopen);
}

}  // namespace

const char* ViolatedInvariant(const State& state, const std::vector<Action>& actions, MonoTime now) {
  constexpr uint32_t kWithoutLock = In(Phase::kJoining, Phase::kReplica, Phase::kFreezing, Phase::kFenced);
  const State& s = state;
  if (!PartsFitPhase(s)) return "the parts of the state do not fit its phase";
  if (s.lead && (kWithoutLock & In(s.phase)) != 0) return "it leads in a phase without the lock";
  if (std::max(s.permit_until, s.fence_asked) > now + s.set->validity)
    return "the permission or the fence lasts longer than one renewal allows (R1)";
  if ((kActing & In(s.phase)) != 0) {
    if (!Permitted(s, now)) return "it acts as the holder without a permission (R1)";
    if (s.lock == LockView::kDamaged || s.view == nullptr || s.view->holder != s.set->identity)
      return "it acts as the holder of a record that is not its own (Q2)";
  }
  if (s.phase == Phase::kPrimary && s.set->database && s.open_epoch == 0)
    return "it is primary without having opened its database";
  if (!StoreIdle(s) && s.store.purpose == Purpose::kRelease) {
    if (s.lead) return "it leads although its release may have landed";
    if (s.store.op != StoreOp::kUpdate) return "its release would create a record (R6)";
  }
  if (std::any_of(actions.begin(), actions.end(), OpensDatabase) && (!s.lead || s.fence_until <= now))
    return "it opens its database without the lock or an armed fence";
  if (std::any_of(actions.begin(), actions.end(), OpensDatabase) && s.view->site.following)
    return "it opens its database although the cluster follows a source (X2)";
  if (std::any_of(actions.begin(), actions.end(), OpensDatabase) && HasFormerData(s))
    return "it opens data of another major version than the record's (U2)";
  return nullptr;
}

}  // namespace mainstay::election
