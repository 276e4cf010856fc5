// What the engine last learned of the members of its cluster.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_PEERS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_PEERS_H_

#include <vector>

#include "lib/election/event.h"
#include "lib/election/record.h"

namespace mainstay::engine::postgres {

struct Peers {
  std::vector<election::Member> members;    // of the last operation that named them
  std::vector<election::Standby> standbys;  // that this primary last reported, under standbys_epoch
  election::Epoch standbys_epoch = 0;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_PEERS_H_
