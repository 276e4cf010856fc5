// Keeps the agent's resident memory (RSS) small. It releases the allocator's free pages, and the code and
// constant pages that only startup, bootstrap or joining needed; those stay in the page cache and fault back
// in on use. Otherwise the kernel counts them all as resident for the life of the process.
//
//   KeepMemorySmall(&loop);  // free pages go every ten seconds; MemoryTrimSchedule decides about the code
//
// Releasing the code takes ~0.5 ms and the working set then faults in again, so an idle agent rarely does it.
//
// Thread rules: TrimMemory any thread, while others run; KeepMemorySmall on the loop's thread.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_MEMORY_TRIM_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_MEMORY_TRIM_H_

#include <cstddef>

#include "agent/runtime/base/loop.h"

namespace mainstay::agent {

// The bytes of code and constants that were unmapped (an upper bound: whole segments).
size_t TrimMemory();

// Decides when to release memory. Call Due at regular intervals with the resident size.
class MemoryTrimSchedule {
 public:
  bool Due(size_t resident_bytes);

 private:
  // Release several times: a start, bootstrap or failover may still be running after the first.
  int times_left_ = 6;
  int calm_ = 0;        // intervals since the last time
  size_t settled_ = 0;  // what was resident an interval after the last time: the working set
};

// Releases memory now and then periodically, for as long as the loop runs.
void KeepMemorySmall(Loop* loop, MemoryTrimSchedule pace = {});

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_MEMORY_TRIM_H_
