// What a World knows of its major upgrades (upgrade.cc).
#ifndef MAINSTAY_TEST_SIM_UPGRADE_H_
#define MAINSTAY_TEST_SIM_UPGRADE_H_

#include <cstdint>
#include <map>

#include "test/sim/database.h"

namespace mainstay::sim {

struct Upgrades {
  static constexpr int32_t kFirstMajor = 15;

  // What one kUpgrade has made. The log goes on as a branch of the former one, so it has the same writes.
  struct Data {
    int32_t major = 0;
    Log end;    // of the former log, at the clean stop
    Log first;  // the position at which they begin
    bool recorded = false;
  };
  int32_t Major(uint32_t system) const {
    const auto it = made.find(system);
    return it == made.end() ? kFirstMajor : it->second.major;
  }

  // What has happened since an upgrade was last recorded, or other data than its own were opened.
  struct Turn {
    uint32_t system = 0;  // of the data that may open; 0: any
    Epoch since = 0;
    int held = -1;
    bool holding = false;
    bool opened = false;
    bool undo_asked = false;
    bool record_lost = false;
  };

  std::map<uint32_t, Data> made;   // by system identifier
  int32_t next = kFirstMajor + 1;  // the members have its programs, and those of the version before
  Turn turn;
  Epoch loss_accepted = 0;  // the last term that `failover --accept-loss` began
  bool forked = false;      // a member that knew nothing of an upgrade has opened the former data
};

}  // namespace mainstay::sim

#endif  // MAINSTAY_TEST_SIM_UPGRADE_H_
