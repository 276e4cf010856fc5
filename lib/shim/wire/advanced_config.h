// The shim tells whether RabbitMQ has an advanced.config, which the agent's container does not see.
#ifndef MAINSTAY_LIB_SHIM_WIRE_ADVANCED_CONFIG_H_
#define MAINSTAY_LIB_SHIM_WIRE_ADVANCED_CONFIG_H_

#include <stdint.h>

namespace mainstay::shim::wire {

inline constexpr uint32_t kHasAdvancedConfig = 1U << 31;  // in State::flags, far from those of StateFlags

}  // namespace mainstay::shim::wire

#endif  // MAINSTAY_LIB_SHIM_WIRE_ADVANCED_CONFIG_H_
