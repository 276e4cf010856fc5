// Which member to ask for a failover that names none, for the command line and the coordinator.
#ifndef MAINSTAY_LIB_COORDINATOR_FAILOVER_RANK_H_
#define MAINSTAY_LIB_COORDINATOR_FAILOVER_RANK_H_

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "mainstay/v1/types.pb.h"

namespace mainstay::coordinator {

// Ask the highest: the eligible member that is furthest. Any other would yield to that one, which does not know
// that a loss is accepted. A major upgrade begins with timeline 1 again, so former data would seem further.
inline std::tuple<bool, bool, bool, uint32_t, uint64_t> FailoverRank(const v1::Status& s) {
  const bool eligible = std::none_of(s.members().begin(), s.members().end(), [&s](const v1::MemberStatus& m) {
    return m.name() == s.member() && m.no_failover();
  });
  return {!s.database().empty(), !s.database().former_data(), eligible, s.database().timeline(),
          s.database().offset()};
}

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_FAILOVER_RANK_H_
