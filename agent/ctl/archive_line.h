// The Archive line of `mainstay status`: PostgreSQL's restorable time range, gaps, and last restore drill.
#ifndef MAINSTAY_AGENT_CTL_ARCHIVE_LINE_H_
#define MAINSTAY_AGENT_CTL_ARCHIVE_LINE_H_

#include <string>

#include "agent/ctl/cluster.h"

namespace mainstay::ctl {

// The archive's state as the primary reports it; null if archiving is off or the primary does not answer.
const v1::Archive* ArchiveOf(const Cluster& cluster);
// Returns "" if ArchiveOf is null.
std::string ArchiveLines(const Cluster& cluster, bool wide);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_ARCHIVE_LINE_H_
