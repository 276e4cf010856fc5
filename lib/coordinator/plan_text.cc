// Encodes and validates the stored record of a cluster's plans. It uses protobuf's JSON, which is
// human-readable; fields of newer releases are ignored.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/json_util.h"
#include "lib/base/strings.h"
#include "lib/coordinator/plan.h"

namespace mainstay::coordinator {
namespace {

constexpr int kMaxSteps = 256;
constexpr char kRemedy[] =
    "; restore the previous content, or delete the object: running plans are then lost, agents are not "
    "affected";

absl::Status Wrong(const std::string& what) {
  return absl::DataLossError(absl::StrCat("plans: ", what, kRemedy));
}

// "" or what is wrong with it.
std::string Problem(const v1::Plan& plan) {
  v1::ChangeMeta meta;
  meta.set_id(plan.id());
  if (!CheckMeta(meta).ok()) return "a plan has no usable id";
  if (plan.cluster().name().empty()) return absl::StrCat(plan.id(), " has no cluster");
  if (plan.steps_size() == 0 || plan.steps_size() > kMaxSteps)
    return absl::StrCat(plan.id(), " has ", plan.steps_size(), " steps; expected 1 to ", kMaxSteps);
  for (int i = 0; i < plan.steps_size(); ++i) {
    if (plan.steps(i).number() != i + 1)
      return absl::StrCat(plan.id(), ": step ", i + 1, " has the wrong number");
  }
  return "";
}

}  // namespace

std::string EncodePlans(const std::vector<v1::Plan>& plans) {
  std::vector<const v1::Plan*> kept;
  for (const v1::Plan& plan : plans) kept.push_back(&plan);
  std::stable_partition(kept.begin(), kept.end(), [](const v1::Plan* p) { return !HasEnded(p->state()); });
  v1::ListPlansReply out;  // reused as the stored format
  for (const v1::Plan* plan : kept) {
    if (static_cast<size_t>(out.plans_size()) < kMaxEndedPlans) *out.add_plans() = *plan;
  }
  std::string text;
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  if (!google::protobuf::util::MessageToJsonString(out, &text, options).ok())
    text.clear();  // never store partial JSON

  return text;
}

absl::StatusOr<std::vector<v1::Plan>> DecodePlans(const std::string& text) {
  if (text.size() > kMaxPlansBytes) return Wrong(absl::StrCat("longer than ", kMaxPlansBytes, " bytes"));
  v1::ListPlansReply list;
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  const auto parsed = google::protobuf::util::JsonStringToMessage(text, &list, options);
  if (!parsed.ok()) return Wrong(absl::StrCat("invalid JSON: ", Cut(std::string(parsed.message()), 200)));
  std::vector<v1::Plan> out;
  int running = 0;
  int planned = 0;
  for (v1::Plan& plan : *list.mutable_plans()) {
    if (const std::string problem = Problem(plan); !problem.empty()) return Wrong(problem);
    (WaitsForItsTime(plan) ? planned : running) += HasEnded(plan.state()) ? 0 : 1;
    out.push_back(std::move(plan));
  }
  if (running > 1) return Wrong("more than one plan is running");
  if (planned > 1) return Wrong("more than one plan is scheduled");
  if (out.size() > kMaxEndedPlans) return Wrong(absl::StrCat("more than ", kMaxEndedPlans, " plans"));
  return out;
}

}  // namespace mainstay::coordinator
