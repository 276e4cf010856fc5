// What an agent's status says about the lock's holder: a primary or, in a cluster that follows a source, a
// standby leader. Shared by the coordinator and the command line.
#ifndef MAINSTAY_LIB_COORDINATOR_LEADER_STATE_H_
#define MAINSTAY_LIB_COORDINATOR_LEADER_STATE_H_

#include <string>

#include "lib/engine/description.h"
#include "mainstay/v1/types.pb.h"

namespace mainstay::coordinator {

inline bool IsLeader(v1::Role role) { return role == v1::ROLE_PRIMARY || role == v1::ROLE_STANDBY_LEADER; }

// True once a leader does its job: a primary accepts writes, and the other members can follow a standby
// leader. Whether the source streams is not up to the member.
inline bool IsOpen(const v1::Status& leader) {
  return leader.role() == v1::ROLE_STANDBY_LEADER ? leader.database().state() == v1::DB_STATE_RUNNING
                                                  : leader.database().writable();
}

// "primary", "standby leader" or RabbitMQ's word.
inline std::string LeaderWord(const std::string& engine, bool following) {
  return following ? "standby leader" : std::string(engine::Describe(engine).leader);
}
inline std::string LeaderWord(const v1::Status& s) { return LeaderWord(s.engine(), s.source().following()); }

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_LEADER_STATE_H_
