// The basics of the local Redis instance, for the constructors of the engine's parts. Each part keeps the
// references that it needs. RedisEngine owns what they refer to.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INSTANCE_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INSTANCE_H_

#include "absl/status/statusor.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/redis/status_board.h"
#include "lib/shim/client.h"

namespace mainstay::engine::redis {

struct Instance {
  const Options& options;
  const Canceller& canceller;
  shim::Client& shim;
  SettingsGuard& guard;
  StatusBoard& board;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INSTANCE_H_
