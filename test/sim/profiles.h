// Profiles: which clusters are drawn and what happens to them. profiles.cc lists them, draw.cc makes plans of them.
#ifndef MAINSTAY_TEST_SIM_PROFILES_H_
#define MAINSTAY_TEST_SIM_PROFILES_H_

#include <cstdint>
#include <vector>

#include "test/sim/plan.h"

namespace mainstay::sim {

struct Weight {
  FaultKind kind;
  int weight;
  // When given, every such fault strikes at that moment, hits that target (or else who reached the moment),
  // and lasts that long.
  Moment at = Moment::none;
  int target = 0;
  int lo_ms = 0, hi_ms = 0;
  uint32_t r = 0;  // of the fault
};

struct Profile {
  const char* name;
  int members_lo = 3, members_hi = 3;
  int durability = 7;  // bits: 1 async, 2 guarded, 4 strict
  int takeover = 3;    // bits: 1 quorum, 2 lease
  int noise = 2;       // 0 none, 1 little, 2 drawn
  int seconds_lo = 60, seconds_hi = 240;
  int per_minute = 12;  // faults
  int aimed_pm = 333;   // share of the faults aimed at a moment
  bool swarm = false;   // each kind is left out of a run with probability 1/2
  int fast_pm = 500;
  int first_ms = 2000;  // no fault before
  bool volatile_data = false;
  int storage_pm = 0;     // share of the runs whose databases replay, recycle and copy as real ones do
  int replay_ms = 8000;   // at most, from one checkpoint to the next
  int gone_pm = 0;        // share of the runs in which the primary that is there at the end dies for good
  int source = 0;         // Plan::source
  bool upgrades = false;  // the members have the programs of two major versions
  bool mixed = false;     // some read the record as an older agent does
  std::vector<Weight> weights;
  std::vector<Moment> moments;  // empty: all
};

const std::vector<Profile>& AllProfiles();

}  // namespace mainstay::sim

#endif  // MAINSTAY_TEST_SIM_PROFILES_H_
