// Where a major upgrade stands, for `mainstay status` and for the requests that begin it.
#ifndef MAINSTAY_AGENT_DRIVER_UPGRADE_VIEW_H_
#define MAINSTAY_AGENT_DRIVER_UPGRADE_VIEW_H_

#include <string>

#include "agent/driver/interfaces.h"
#include "lib/election/state.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

// What this agent knows beyond the record.
struct UpgradeNotes {
  bool by_itself = true;    // upgrade.start: auto
  bool rehearsing = false;  // in order to upgrade
  std::string refusal;      // the report of the last rehearsal for that, if it failed
  std::string failure;      // the election's answer to the last attempt, if that failed
  std::string advice;       // the notes of the rehearsal that began that attempt
  MonoTime again_at;        // no attempt by itself before
};

// The record shows an attempt at the version of the newer programs. None follows by itself.
bool UpgradeWasTried(const election::State& s);
// election::UpgradeObstacle, or why the times before an upgrade might not stay restorable; "": neither.
std::string WhyNoUpgradeNow(const election::State& s, const BackupReport& backups, MonoTime now);
// Sets `upgrade`, `last_upgrade` and `held`, and adds the warnings about them.
void FillUpgrade(const election::State& s, const UpgradeNotes& notes, const BackupReport& backups,
                 MonoTime now, rpc::StatusView* v);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_UPGRADE_VIEW_H_
