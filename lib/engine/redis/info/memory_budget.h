// Memory defaults that are safe together. The kernel kills a server that outgrows its container, and as all
// members have the same data, it kills them all at once. And the replication backlog counts against
// maxmemory, so a fixed one would leave a small cache no room for keys.
//
//   const MemoryBudget budget = DeriveBudget(container_limit, parameters);
//
// Parameters that the user set are never replaced. Units: bytes.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_MEMORY_BUDGET_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_MEMORY_BUDGET_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/engine/redis/info/info.h"

namespace mainstay::engine::redis {

// A size as redis.conf has it: "64mb", "1G", "1024".
std::optional<int64_t> ParseBytes(absl::string_view text);
std::string FormatBytes(int64_t bytes);  // exact, for redis.conf
std::string Megabytes(int64_t bytes);    // rounded, for people

struct MemoryBudget {
  int64_t limit = 0;      // of the container; 0: none
  int64_t maxmemory = 0;  // derived from the limit; 0: there is none, or the user set maxmemory
  std::map<std::string, std::string> buffers;  // parameters for the backlog and the replicas' output
};
MemoryBudget DeriveBudget(int64_t limit, const std::map<std::string, std::string>& parameters);

// What the server compares with maxmemory.
inline int64_t CountedMemory(const MemoryFacts& memory) { return memory.used - memory.not_counted; }
// Whether the derived maxmemory leaves these data room, so that setting it refuses and evicts nothing.
bool LeavesRoom(const MemoryBudget& budget, const MemoryFacts& memory);
// Whether the derived maxmemory is to be in force. Data that fill it must have grown under it: `grown_under`
// is the maxmemory of the primary that took them (0: none).
bool MayEnforce(const MemoryBudget& budget, const MemoryFacts& memory, int64_t grown_under);
// Whether restored data count as grown under this maxmemory. A cache that was full may come back a little larger.
inline bool RestoredFit(int64_t used, int64_t maxmemory) { return used - maxmemory <= maxmemory / 10; }

// Warnings; "": none.
std::string LimitProblem(const MemoryBudget& budget, const MemoryFacts& memory);  // the kernel may kill it
std::string BacklogProblem(int64_t backlog, int64_t maxmemory);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_MEMORY_BUDGET_H_
