#include "lib/election/upgrade_json.h"

#include "lib/base/json_object.h"
#include "lib/base/result.h"
#include "lib/election/site_json.h"

namespace mainstay::election {

const char* ToString(Upgrade::Step step) {
  switch (step) {
    case Upgrade::Step::kNone:
      return "none";
    case Upgrade::Step::kBegun:
      return "begun";
    case Upgrade::Step::kDone:
      return "done";
    case Upgrade::Step::kUndoing:
      return "undoing";
    case Upgrade::Step::kUndone:
      return "undone";
  }
  return "?";
}

void PutUpgrade(const Upgrade& upgrade, OrderedJson* document) {
  if (upgrade == Upgrade{}) return;
  if (!upgrade.held.empty()) (*document)["v"] = kNewestFormat;
  (*document)["upgrade"] = OrderedObject({{"step", ToString(upgrade.step)},
                                          {"from", upgrade.from},
                                          {"to", upgrade.to},
                                          {"former_id", upgrade.former_id},
                                          {"since", upgrade.since},
                                          {"end", upgrade.end},
                                          {"held", upgrade.held}});
}

absl::StatusOr<Upgrade> ReadUpgrade(const JsonView& document) {
  constexpr size_t kMaxBytes = 256;
  constexpr int64_t kMaxMajor = 255;
  Upgrade upgrade;
  if (!document.Has("upgrade")) return upgrade;
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView view, document.Object("upgrade"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string step, view.String("step", kMaxBytes));
  using enum Upgrade::Step;
  for (const Upgrade::Step known : {kBegun, kDone, kUndoing, kUndone})
    if (step == ToString(known)) upgrade.step = known;
  if (upgrade.step == kNone) return view.Wrong("step", "begun, done, undoing or undone");
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t from, view.Int("from", 0, kMaxMajor));
  MAINSTAY_ASSIGN_OR_RETURN(const int64_t to, view.Int("to", 0, kMaxMajor));
  upgrade.from = static_cast<int32_t>(from);
  upgrade.to = static_cast<int32_t>(to);
  MAINSTAY_ASSIGN_OR_RETURN(upgrade.former_id, view.String("former_id", kMaxBytes));
  MAINSTAY_ASSIGN_OR_RETURN(upgrade.since, view.Int("since", 0, INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(upgrade.end, view.Uint("end", UINT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(upgrade.held, view.String("held", kMaxBytes));
  if (!upgrade.held.empty() && !IsValidName(upgrade.held)) return view.Wrong("held", "a member's name");
  return upgrade;
}

}  // namespace mainstay::election
