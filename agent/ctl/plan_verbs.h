// Changes by a coordinator: each is a plan of steps, which goes on when nobody looks. `plans`, `follow`, `cancel`,
// and the verbs that change something with --coordinator. Thread rules: one thread.
#ifndef MAINSTAY_AGENT_CTL_PLAN_VERBS_H_
#define MAINSTAY_AGENT_CTL_PLAN_VERBS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "agent/ctl/ctl.h"
#include "lib/rpc/port/port.h"

namespace mainstay::ctl {

// What only a coordinator's verbs know.
struct ChangeFlags {
  bool in_place = false;
  bool pending_only = false;
  bool preview = false;    // a dry run that comes before the question, not in its place
  int64_t at_unix_ms = 0;  // of switchover: not before; 0: now
};
int RunCoordinatorVerb(const rpc::AdminCommand& command, const ChangeFlags& flags, const Common& common,
                       const Program& program);

int ShowPlans(const Common& common, const Program& program);
// A plan that runs, until it has ended.
int FollowPlan(const std::string& id, const Common& common, const Program& program);
int CancelPlan(const std::string& id, const Common& common, const Program& program);
// For completion: those that run; nothing when nobody answers.
std::vector<std::string> PlanNames(const Common& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_PLAN_VERBS_H_
