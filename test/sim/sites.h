// What two sites have in common. Each is a World with its own lock, members and faults; they run in one
// simulated time, and each is the other's source. The second begins blank, as a follower of the first, which is
// a cluster too or a plain server (foreign.cc). source.cc has the link and the engine's operations on it,
// sites.cc what must hold.
#ifndef MAINSTAY_TEST_SIM_SITES_H_
#define MAINSTAY_TEST_SIM_SITES_H_

#include <cstdint>
#include <map>
#include <utility>

#include "test/sim/database.h"

namespace mainstay::sim {

struct Sites {
  // The records of a log that no client wrote. Each has two units.
  enum Kind : uint8_t { kWrite, kPromotion, kShutdown };
  void Note(Log end, Kind kind) { records[{end.branch, end.end}] = kind; }
  Kind Last(Log log) const {
    log = logs.Normal(log);
    const auto it = records.find({log.branch, log.end});
    return it == records.end() ? kWrite : it->second;
  }
  Log ToLastWrite(Log log) const {
    while (Last(log) != kWrite) log.end -= 2;
    return logs.Normal(log);
  }

  Branches logs;
  std::map<std::pair<int32_t, uint64_t>, Kind> records;
  std::map<int32_t, int> written_at;     // the site of each branch
  int writer = 0;                        // World::Writer of the site that opened a database last
  std::map<int64_t, int> token_used_by;  // the same, by turn
  // Somebody's flag took the place of a proof, and the two sites have not been in order since.
  bool flagged = false;
  bool ever_flagged = false;
};

}  // namespace mainstay::sim

#endif  // MAINSTAY_TEST_SIM_SITES_H_
