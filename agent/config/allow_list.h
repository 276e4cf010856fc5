// The IP allow list (http.allow): parses and matches addresses and CIDR networks, such as 192.0.2.7,
// 10.0.0.0/8 and fd00::/8.
//
// An IPv4-mapped IPv6 address (::ffff:192.0.2.7) matches as the IPv4 address.
// Errors: nullopt for malformed text.
#ifndef MAINSTAY_AGENT_CONFIG_ALLOW_LIST_H_
#define MAINSTAY_AGENT_CONFIG_ALLOW_LIST_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mainstay::agent {

struct Network {
  std::array<uint8_t, 16> address{};  // IPv4 as ::ffff:a.b.c.d
  int bits = 128;                     // prefix length
  bool Contains(const Network& one) const;
};
std::optional<Network> ParseNetwork(const std::string& text);

// The IP address of a peer such as "192.0.2.7:4711" or "[2001:db8::1]:4711"; "" for other peers.
std::string HostOfPeer(const std::string& peer);
bool IsAllowed(const std::vector<Network>& networks, const std::string& host);
bool IsLoopbackHost(const std::string& host);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_ALLOW_LIST_H_
