// `mainstay restore --to DIR`. While it works there is a file DIR.restoring, which it has locked: by that the same
// command knows what an interrupted one left, and starts over. Anything else in DIR is refused.
#ifndef MAINSTAY_AGENT_CTL_RESTORE_TO_H_
#define MAINSTAY_AGENT_CTL_RESTORE_TO_H_

#include <string>

#include "absl/status/status.h"
#include "agent/ctl/ctl.h"
#include "lib/backup/restore_plan.h"

namespace mainstay::ctl {

absl::Status RestoreTo(const std::string& dir, const backup::RestorePlan& plan, store::ObjectStore* store,
                       const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_RESTORE_TO_H_
