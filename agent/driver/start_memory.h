// What only the start needed is given back: pages of code and of constants that were read while the agent
// read its configuration, bootstrapped or joined (they stay in the page cache and come back when they are used),
// and the allocator's free pages. The kernel counts all of them as resident for as long as the process lives.
//
//   KeepMemorySmall(&loop);  // looks every ten seconds and gives back where GiveBackPace says so
//
// Giving back takes ~0.5 ms, and the working set faults in again: an idle agent does without.
//
// Thread rules: GiveBackStartMemory any thread, while others run; KeepMemorySmall on the loop's thread.
#ifndef MAINSTAY_AGENT_DRIVER_START_MEMORY_H_
#define MAINSTAY_AGENT_DRIVER_START_MEMORY_H_

#include <cstddef>

#include "agent/driver/loop.h"

namespace mainstay::agent {

// The bytes of code and constants that were unmapped (an upper bound: whole segments).
size_t GiveBackStartMemory();

// When it is worth it. Asked at equal intervals with what is resident.
class GiveBackPace {
 public:
  bool Due(size_t resident_bytes);

 private:
  // A start, a bootstrap or a failover may still be under way after one time, so there are several.
  int times_left_ = 6;
  int calm_ = 0;        // intervals since the last time
  size_t settled_ = 0;  // what was resident an interval after the last time: the working set
};

// Gives back at once and from then on, for as long as the loop runs.
void KeepMemorySmall(Loop* loop, GiveBackPace pace = {});

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_START_MEMORY_H_
