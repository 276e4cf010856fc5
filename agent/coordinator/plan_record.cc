#include "agent/coordinator/plan_record.h"

#include "lib/base/result.h"
#include "lib/coordinator/plan.h"

namespace mainstay::agent {
namespace {

constexpr char kPlans[] = "plan";

}  // namespace

absl::StatusOr<PlanRecord> ReadPlans(const LockPlace& lock, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const LockDocument note, ReadLockDocument(lock, kPlans, deadline));
  PlanRecord out;
  out.version = note.version;
  if (note.text.empty()) return out;  // the Helm chart creates it empty
  MAINSTAY_ASSIGN_OR_RETURN(out.plans, coordinator::DecodePlans(note.text));
  return out;
}

absl::StatusOr<std::string> WritePlans(const LockPlace& lock, const std::vector<v1::Plan>& plans,
                                       const std::string& if_version, MonoTime deadline) {
  return WriteLockDocument(lock, kPlans, {coordinator::EncodePlans(plans), if_version}, deadline);
}

}  // namespace mainstay::agent
