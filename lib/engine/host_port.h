// Host and port of a member's database, as the record and the configuration spell them.
#ifndef MAINSTAY_LIB_ENGINE_HOST_PORT_H_
#define MAINSTAY_LIB_ENGINE_HOST_PORT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"

namespace mainstay::engine {

struct HostPort {
  std::string host;  // without brackets
  uint16_t port = 0;
  friend bool operator==(const HostPort&, const HostPort&) = default;
};

// "10.0.0.1:6379", "[fd00::1]:6379", "name:6379"; nullopt for anything without a host and a port.
inline std::optional<HostPort> ParseHostPort(absl::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == absl::string_view::npos || colon == 0) return std::nullopt;
  HostPort out;
  uint32_t port = 0;
  if (!absl::SimpleAtoi(text.substr(colon + 1), &port) || port == 0 || port > 65535) return std::nullopt;
  absl::string_view host = text.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  if (host.empty() || host.size() > 255) return std::nullopt;
  out.host = std::string(host);
  out.port = static_cast<uint16_t>(port);
  return out;
}

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_HOST_PORT_H_
