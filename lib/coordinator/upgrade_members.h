// The members' parts in a major upgrade, for the command line and the coordinator.
#ifndef MAINSTAY_LIB_COORDINATOR_UPGRADE_MEMBERS_H_
#define MAINSTAY_LIB_COORDINATOR_UPGRADE_MEMBERS_H_

#include "mainstay/v1/types.pb.h"

namespace mainstay::coordinator {

inline bool IsHeld(const v1::Status& s) {
  return s.database().former_data() && !s.member().empty() && s.upgrade().held() == s.member();
}

// Ask the highest to rehearse, and the primary if all are 0. During a rolling update only some standbys have
// the programs of both versions.
inline int RehearsalRank(const v1::Status& s) {
  if (s.role() != v1::ROLE_REPLICA || s.database().streaming_from().empty()) return 0;
  return s.has_upgrade() ? 2 : 1;
}

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_UPGRADE_MEMBERS_H_
