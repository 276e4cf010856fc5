// Compares the replication histories of two servers, as PSYNC does, but says where they part.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_

#include <cstdint>
#include <optional>
#include <string>

#include "lib/engine/redis/info/info.h"

namespace mainstay::engine::redis {

// The offset up to which both have the same stream. nullopt: no common history is known. A server remembers
// only its last two replication ids, and none after a start from an append-only file.
std::optional<int64_t> SharedOffset(const ReplicationFacts& a, const ReplicationFacts& b);

// Whether `source` would answer a PSYNC at this id and offset without a full resync.
bool CanResume(const ReplicationFacts& source, const std::string& replid, int64_t offset);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_HISTORY_H_
