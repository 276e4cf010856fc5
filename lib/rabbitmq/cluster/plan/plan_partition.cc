// Heals a network partition: grants the restart token to a member that was on the minority side.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/rabbitmq/cluster/plan/plan_context.h"

namespace mainstay::rabbitmq::cluster {

std::optional<Step> HealPartition(const PlanContext& c) {
  if (c.m.repair || c.m.removal) return std::nullopt;
  std::vector<const MemberFacts*> cut;
  for (const MemberEntry& e : c.m.members) {
    if (!c.Ready(e)) return std::nullopt;  // first all must be back
    if (!c.Facts(e)->partitions.empty()) cut.push_back(c.Facts(e));
  }
  if (cut.empty()) return std::nullopt;
  // Each side lists the other, so the node that lists the most was on the smaller side.
  std::stable_sort(cut.begin(), cut.end(),
                   [](auto* a, auto* b) { return a->partitions.size() > b->partitions.size(); });
  if (cut[0]->partitions.size() * 2 < c.m.members.size())
    return Wait("heal.person", absl::StrCat("the network was partitioned into sides of the same size: ",
                                            cut[0]->name, " and ", absl::StrJoin(cut[0]->partitions, ", "),
                                            "; choose the side to keep and run `rabbitmqctl stop` on each "
                                            "member of the other: their agents start them again"));
  return Grant(c, *cut[0], "", "heal.restart",
               absl::StrCat(cut[0]->name,
                            " was on the minority side of a partition: it restarts and syncs from the "
                            "others; what was declared on it meanwhile is lost"));
}

}  // namespace mainstay::rabbitmq::cluster
