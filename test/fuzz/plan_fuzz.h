// One input through the reader of what a coordinator finds beside a cluster's lock.
#ifndef MAINSTAY_TEST_FUZZ_PLAN_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_PLAN_FUZZ_H_

#include <cstdlib>
#include <string>
#include <vector>

#include "lib/coordinator/plan.h"

namespace mainstay::coordinator {

// What can be read comes back the same, and can be gone on with.
inline void FuzzPlans(const uint8_t* data, size_t size) {
  const auto plans = DecodePlans(std::string(reinterpret_cast<const char*>(data), size));
  if (!plans.ok()) return;
  const auto again = DecodePlans(EncodePlans(*plans));
  if (!again.ok() || again->size() != plans->size()) std::abort();
  for (const v1::Plan& plan : *plans) {
    PlanRun run(plan);
    ClusterState nobody;
    nobody.key = {plan.cluster().namespace_(), plan.cluster().name()};
    run.Advance(nobody, MonoTime::FromNanos(1));
    run.Fail("enough");
    if (!HasEnded(run.plan().state())) std::abort();
    (void)Events(&plan, {.plan = run.plan()});
  }
}

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_TEST_FUZZ_PLAN_FUZZ_H_
