// Converts hiredis replies to our Reply type.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_HIREDIS_REPLY_H_
#define MAINSTAY_LIB_ENGINE_REDIS_HIREDIS_REPLY_H_

#include "lib/engine/redis/info/reply.h"

struct redisReply;

namespace mainstay::engine::redis {

// hiredis 0.14 limits nesting to 7 levels, which bounds the result too. A null pointer becomes nil.
Reply FromHiredis(const ::redisReply* reply);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_HIREDIS_REPLY_H_
