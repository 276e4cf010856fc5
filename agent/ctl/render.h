// Formats the output of `mainstay status` and `mainstay why`, and the risks of `status --check=all`.
#ifndef MAINSTAY_AGENT_CTL_RENDER_H_
#define MAINSTAY_AGENT_CTL_RENDER_H_

#include <string>
#include <vector>

#include "agent/ctl/cluster.h"

namespace mainstay::ctl {

// `wide`: with addresses, versions and positions, and as long as it gets.
// `risks`: with all that would hurt at the next failover.
std::string RenderStatus(const Cluster& cluster, bool colours, bool wide = false, bool risks = false);
std::string StatusJson(const Cluster& cluster, bool pretty, bool risks = false);
// What would hurt at the next restart or failover though nothing is wrong now, a sentence each: members that
// could not take over (nothing is said of those that never shall), and what the members know besides.
std::vector<std::string> Risks(const Cluster& cluster);

struct MemberDecision {
  std::string member;
  v1::Decision decision;
};
// The decisions of `member` ("" : of everybody who answered) by time, the last `limit`.
std::vector<MemberDecision> CollectDecisions(const Cluster& cluster, const std::string& member, size_t limit);
// Sorts them by time and keeps the last `limit`.
void KeepLast(std::vector<MemberDecision>* decisions, size_t limit);
std::string RenderDecisions(const std::vector<MemberDecision>& decisions, bool colours);
std::string DecisionsJson(const std::vector<MemberDecision>& decisions);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_RENDER_H_
