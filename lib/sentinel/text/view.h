// The cluster as the Sentinel port reports it: primary, replicas and other sentinels. The agent passes a new
// view to the Server at each change. Its size is bounded by the number of members.
#ifndef MAINSTAY_LIB_SENTINEL_TEXT_VIEW_H_
#define MAINSTAY_LIB_SENTINEL_TEXT_VIEW_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace mainstay::sentinel {

struct Address {
  std::string host;  // an address, or a name that clients can resolve; without brackets
  uint16_t port = 0;
  friend bool operator==(const Address&, const Address&) = default;
};

struct ReplicaView {
  Address address;
  std::string run_id;      // 40 digits; "" : not known
  bool reachable = false;  // the server answers its agent, and that agent's reports arrive
  bool link_up = false;    // follows the primary
  int64_t offset = 0;
  int64_t priority = 100;
  friend bool operator==(const ReplicaView&, const ReplicaView&) = default;
};

// Another member's Sentinel port.
struct PeerView {
  std::string id;  // 40 hexadecimal digits (IdOf)
  Address address;
  bool reachable = false;
  friend bool operator==(const PeerView&, const PeerView&) = default;
};

struct View {
  // Where clients should write. Absent from when the primary is in doubt until the next one is certain.
  std::optional<Address> primary;
  std::string primary_run_id;
  uint64_t epoch = 0;
  std::vector<ReplicaView> replicas;
  std::vector<PeerView> peers;
  int voters = 1;         // members that take part, with this one
  bool can_elect = true;  // enough members are available for a failover
  bool follows = false;   // a source, so there is no primary, and all members are replicas
  friend bool operator==(const View&, const View&) = default;
};

// A member's Sentinel id: 40 hex digits, stable across restarts and different for each name.
std::string IdOf(const std::string& cluster, const std::string& member);

}  // namespace mainstay::sentinel

#endif  // MAINSTAY_LIB_SENTINEL_TEXT_VIEW_H_
