// Scheduled plans: `mainstay switchover --at`.
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/base/scheduled_time.h"
#include "lib/base/wall_clock.h"
#include "lib/coordinator/plan.h"

namespace mainstay::coordinator {
namespace {

using google::protobuf::util::TimeUtil;

v1::Step* TimeStep(v1::Plan* plan) {
  for (v1::Step& step : *plan->mutable_steps()) {
    if (step.kind() == v1::STEP_KIND_WAIT_TIME) return &step;
  }
  return nullptr;
}

bool End(v1::Plan* plan, v1::StepState state, const std::string& why) {
  for (v1::Step& step : *plan->mutable_steps()) {
    if (!HasEnded(step.state())) step.set_state(state);
  }
  plan->set_state(state);
  plan->set_message(why);
  return true;
}

}  // namespace

absl::Status CheckTime(int64_t at_unix_ms, int64_t unix_ms) {
  const std::string at = absl::StrCat("at = ", FormatUtcMillis(at_unix_ms), ": ");
  if (ScheduledTime(at_unix_ms).IsDue(unix_ms))
    return absl::InvalidArgumentError(absl::StrCat(at, "is in the past (it is ", FormatUtcMillis(unix_ms),
                                                   " here); leave it out to do it now"));
  if (at_unix_ms - unix_ms > kFurthestMs)
    return absl::InvalidArgumentError(absl::StrCat(at, "is more than 30 days ahead; choose an earlier time"));
  return absl::OkStatus();
}

bool WaitsForItsTime(const v1::Plan& plan) {
  if (HasEnded(plan.state())) return false;
  for (const v1::Step& step : plan.steps()) {
    if (step.kind() == v1::STEP_KIND_WAIT_TIME) return !HasEnded(step.state());
  }
  return false;
}

bool TimeHasCome(v1::Plan* plan, const ClusterState& cluster, int64_t unix_ms) {
  const int64_t at = TimeUtil::TimestampToMilliseconds(plan->at());
  if (!ScheduledTime(at).IsDue(unix_ms)) return false;
  v1::Step* step = TimeStep(plan);
  if (ScheduledTime(at).IsMissed(unix_ms, kLatestMs))
    return End(plan, v1::STEP_STATE_FAILED,
               absl::StrCat("its time passed more than 10 minutes ago and it could not be done (",
                            step == nullptr ? "" : step->message(), "); nothing was done: try again"));
  const std::string leader = cluster.leader_name();
  if (!leader.empty() && leader == plan->target())
    return End(plan, v1::STEP_STATE_SKIPPED, absl::StrCat(leader, " is already the ", cluster.leader_word()));
  if (!leader.empty() && plan->target().empty() && leader != plan->leader())
    return End(plan, v1::STEP_STATE_SKIPPED,
               absl::StrCat(leader, " is the ", cluster.leader_word(),
                            " now, but the switchover was scheduled from ", plan->leader()));
  PlanRequest ask;
  if (!ParseMethod(plan->verb(), &ask.verb))
    return End(plan, v1::STEP_STATE_FAILED, absl::StrCat(plan->verb(), " is not known to this release"));
  ask.meta.set_id(plan->id());
  ask.meta.set_reason(plan->reason());
  ask.actor = plan->actor();
  ask.target = plan->target();
  ask.at_unix_ms = at;
  absl::StatusOr<v1::Plan> next = MakePlan(ask, cluster, unix_ms);
  if (!next.ok()) {
    if (step != nullptr) step->set_message(std::string(next.status().message()));
    return false;
  }
  *next->mutable_created() = plan->created();
  *plan = *std::move(next);
  return true;
}

}  // namespace mainstay::coordinator
