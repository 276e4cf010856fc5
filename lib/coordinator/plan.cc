#include "lib/coordinator/plan.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"

namespace mainstay::coordinator {
namespace {

bool IsIdCharacter(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
}

}  // namespace

const char* MethodOf(AdminVerb verb) {
  if (verb == AdminVerb::kRestoreData) return "RestoreData";  // only a step of Restore
  const char* path = rpc::CoordinatorMethod(verb);
  return path == nullptr ? nullptr : std::strrchr(path, '/') + 1;
}

bool ParseMethod(const std::string& text, AdminVerb* out) {
  for (const rpc::VerbRow& row : rpc::VerbTable()) {
    const char* method = MethodOf(row.verb);
    if (method == nullptr || text != method) continue;
    *out = row.verb;
    return true;
  }
  return false;
}

bool IsRecorded(const v1::Plan& plan) {
  return plan.verb() == "Switchover" || plan.verb() == "Restart" || plan.verb() == "Restore";
}

bool HasEnded(v1::StepState state) {
  return state != v1::STEP_STATE_WAITING && state != v1::STEP_STATE_RUNNING &&
         state != v1::STEP_STATE_UNSPECIFIED;
}

absl::Status CheckMeta(const v1::ChangeMeta& meta) {
  const std::string& id = meta.id();
  if (id.size() < 8 || id.size() > kMaxPlanId || !std::all_of(id.begin(), id.end(), IsIdCharacter))
    return absl::InvalidArgumentError(
        absl::StrCat("meta.id = ", Cut(id, 80), ": expected 8 to ", kMaxPlanId,
                     " of A-Z a-z 0-9 . _ -; use a new one for each change, such as a UUID"));
  if (meta.reason().size() > kMaxReason)
    return absl::InvalidArgumentError(
        absl::StrCat("meta.reason: is longer than ", kMaxReason, " bytes; shorten it"));
  if (meta.expected_epoch() < 0)
    return absl::InvalidArgumentError("meta.expected_epoch: is negative; leave it out");
  return absl::OkStatus();
}

std::string LeaderAndEpoch(const ClusterState& cluster) {
  const std::string who = cluster.leader == nullptr
                              ? absl::StrCat("no ", cluster.leader_word())
                              : absl::StrCat(cluster.leader_word(), " ", cluster.leader->name);
  return absl::StrCat(who, ", epoch ", cluster.epoch);
}

absl::Status CheckExpected(const v1::ChangeMeta& meta, const ClusterState& cluster) {
  if (!meta.expected_leader().empty() && meta.expected_leader() != cluster.leader_name())
    return absl::FailedPreconditionError(absl::StrCat(
        "you expected ", Cut(meta.expected_leader(), 64), " to be the ", cluster.leader_word(), " of ",
        cluster.key.ToString(), ", but ", cluster.leader == nullptr ? "no member" : cluster.leader_name(),
        " is; check `mainstay status` and try again"));
  if (meta.expected_epoch() != 0 && meta.expected_epoch() != cluster.epoch)
    return absl::FailedPreconditionError(absl::StrCat("you expected epoch ", meta.expected_epoch(), " of ",
                                                      cluster.key.ToString(), ", but it is ", cluster.epoch,
                                                      "; check `mainstay status` and try again"));
  return absl::OkStatus();
}

std::vector<v1::Progress> Events(const v1::Plan* before, const PlanStatus& now) {
  std::vector<v1::Progress> out;
  const auto add = [&]() -> v1::Progress& {
    out.emplace_back().set_plan_id(now.plan.id());
    return out.back();
  };
  if (before == nullptr) *add().mutable_plan() = now.plan;
  for (int i = 0; before != nullptr && i < now.plan.steps_size(); ++i) {
    const v1::Step& step = now.plan.steps(i);
    const bool same = i < before->steps_size() && before->steps(i).state() == step.state() &&
                      before->steps(i).message() == step.message();
    if (!same) *add().mutable_step() = step;
  }
  const bool waits = !now.dry_run && WaitsForItsTime(now.plan);
  if (!now.dry_run && !waits && !HasEnded(now.plan.state())) return out;
  v1::PlanEnd* end = add().mutable_end();
  end->set_state(now.dry_run ? v1::STEP_STATE_SKIPPED : now.plan.state());
  end->set_message(now.dry_run ? "dry run: nothing was done"
                   : waits     ? absl::StrCat("scheduled; `mainstay cancel ", now.plan.id(), "` cancels it")
                               : now.plan.message());
  end->set_leader(now.leader);
  end->set_epoch(now.epoch);
  return out;
}

}  // namespace mainstay::coordinator
