// Validates the section upgrade.
#include "agent/config/check.h"
#include "agent/config/section.h"
#include "lib/base/strings.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {

void CheckUpgrade(const v1::AgentConfig& m, const AddProblem& add) {
  if (EngineOf(m).has_upgrade) return;
  const Duration hold = ToDuration(m.upgrade().hold());
  if (m.upgrade().start() == v1::Upgrade::START_MANUAL)
    add("upgrade.start", "manual", "is for PostgreSQL only", "remove it");
  if (m.upgrade().reindex() == v1::Upgrade::REINDEX_MANUAL)
    add("upgrade.reindex", "manual", "is for PostgreSQL only", "remove it");
  if (hold != election::Settings().upgrade_hold)
    add("upgrade.hold", FormatDuration(hold), "is for PostgreSQL only", "remove it");
}

}  // namespace mainstay::agent
