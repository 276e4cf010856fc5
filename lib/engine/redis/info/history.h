// Compares the replication histories of two servers, as PSYNC does, but says where they part.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/redis/info/info.h"

namespace mainstay::engine::redis {

// A server remembers only its last two replication ids, and none after a start from an append-only file. So an
// agent notes the ones before, for another site that was away during several failovers.
struct Fork {
  std::string replid;
  int64_t end = 0;  // the last offset of that id that the later history has
  friend bool operator==(const Fork&, const Fork&) = default;
};
using Forks = std::vector<Fork>;  // oldest first
inline constexpr size_t kMaxForks = 16;
// `forks` led to the history `before`. Returns those that lead to the server's present one.
Forks ForksOf(const ReplicationFacts& server, const std::string& before, Forks forks);
std::string FormatForks(const Forks& forks);  // "id:end/id:end"
Forks ParseForks(absl::string_view text);     // none if it is malformed

// The offset up to which both have the same stream. nullopt: no common history is known.
std::optional<int64_t> SharedOffset(const ReplicationFacts& a, const ReplicationFacts& b,
                                    const Forks& of_b = {});

// Whether `source` would answer a PSYNC at this id and offset without a full resync.
bool CanResume(const ReplicationFacts& source, const std::string& replid, int64_t offset);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_
