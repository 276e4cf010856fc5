// Finds the server's port for clients with TLS in redis.parameters.
#ifndef MAINSTAY_AGENT_CONFIG_REDIS_TLS_PORT_H_
#define MAINSTAY_AGENT_CONFIG_REDIS_TLS_PORT_H_

#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "lib/engine/redis/conf/conf.h"

namespace mainstay::agent {

// 0: there is none.
template <typename Parameters>
uint16_t RedisTlsPort(const Parameters& parameters) {
  for (const auto& [name, value] : parameters) {
    uint32_t port = 0;
    if (absl::EqualsIgnoreCase(name, "tls-port") &&
        absl::SimpleAtoi(engine::redis::PlainValue(value), &port) && port <= UINT16_MAX)
      return static_cast<uint16_t>(port);
  }
  return 0;
}

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_REDIS_TLS_PORT_H_
