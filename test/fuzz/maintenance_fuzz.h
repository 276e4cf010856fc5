// Feeds one input to the decoders of member facts, the cluster plan and the disk metadata.
#ifndef MAINSTAY_TEST_FUZZ_MAINTENANCE_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_MAINTENANCE_FUZZ_H_

#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/cluster/disk.h"
#include "lib/rabbitmq/cluster/plan/cluster_plan.h"
#include "lib/rabbitmq/cluster/plan/facts.h"
#include "lib/rabbitmq/cluster/plan/plan.h"

namespace mainstay::rabbitmq::cluster {

// With the sum that belongs to it: what lies behind the sum is to be reached too.
inline std::string Signed(absl::string_view text) {
  absl::StatusOr<Json> json = ParseJson(text, kMaxClusterPlanBytes);
  if (!json.ok() || !json->is_object()) return std::string(text);
  json->erase("check");
  (*json)["check"] = std::string(absl::StrCat(absl::Hex(Fnv1a64(DumpJson(*json)), absl::kZeroPad16)));
  return DumpJson(*json);
}

// What can be read comes back the same, and can be planned with.
inline void FuzzMaintenance(const uint8_t* data, size_t size) {
  const absl::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto metadata = DecodeMetadata(text);
      metadata.ok() && *DecodeMetadata(EncodeMetadata(*metadata)) != *metadata)
    std::abort();
  const auto facts = DecodeFacts(text);
  if (facts.ok() && *DecodeFacts(EncodeFacts(*facts)) != *facts) std::abort();
  const auto cluster_plan = DecodeClusterPlan(Signed(text));
  if (!cluster_plan.ok()) return;
  if (*DecodeClusterPlan(EncodeClusterPlan(*cluster_plan)) != *cluster_plan) std::abort();
  View view;
  view.self = "n1";
  view.epoch = cluster_plan->epoch;
  for (const MemberEntry& e : cluster_plan->members) view.members.push_back({.name = e.name, .node = e.node});
  (void)Plan(view, *cluster_plan, Settings());
  (void)Findings(view, *cluster_plan);
}

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_TEST_FUZZ_MAINTENANCE_FUZZ_H_
