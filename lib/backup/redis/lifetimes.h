// Commands in a restored file that change lifetimes while it loads, when nothing expires.
//
// That is not quite true of hash fields in Redis (7.4 to 8.8 at least; Valkey is right): its loader takes a field
// that is past due for missing, so HPERSIST, HINCRBY and HSETEX FXX go wrong. So during the replay all fields
// expire kFieldDelayMs later: those of the snapshot by DelayFields, those of the stream by StreamScanner.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_LIFETIMES_H_
#define MAINSTAY_LIB_BACKUP_REDIS_LIFETIMES_H_

#include <cstdint>
#include <string>

#include "lib/backup/redis/layout.h"
#include "lib/resp/writer.h"

namespace mainstay::backup::redis {

using resp::EncodeCommand;

inline constexpr int64_t kFieldDelayMs = 10'000'000'000'000;  // 317 years
inline constexpr int64_t kDelayBeforeMs = 5 * kFieldDelayMs;  // later times stay: the server takes up to 2^46

bool NeedsFieldDelay(const ServerKind& writer);
std::string DelayFields();
// For a key that RESTORE has written after DelayFields.
std::string DelayFieldsOf(const std::string& key);
// Ends the delay, if `delayed`, and adds `shift_ms` to the lifetimes of all keys, fields and set members.
// These commands turn rdbcompression off; this leaves it as `compression` says.
std::string SettleLifetimes(bool delayed, int64_t shift_ms, bool compression);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_LIFETIMES_H_
