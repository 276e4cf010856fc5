// Names of Mainstay's own users in a Redis server.
//
//   mainstay-agent                    the agent, over the unix socket
//   mainstay-spare                    the agent too: may only restore mainstay-agent
//   mainstay-peer                     agents of other members: may only read this server's status
//   mainstay-backup                   with backup.url: agents that read the stream or a snapshot
//   mainstay-repl-<cluster>-<epoch>   replicas: exists only in the primary of that epoch of that cluster
//
// With source.address (conf/site_users.h):
//   mainstay-site                     the other site's agents: may replicate only from the holder
//   mainstay-shown                    disabled; on the holder, and its rules are what that shows the other site
//   mainstay-return-<cluster>         a source that is not Mainstay, once it has become this cluster's replica
//
// The replication user fences terms from each other. A replica logs in with the cluster and epoch that it
// follows, so it can never stream from, or be wiped by, the wrong server: a primary that restarted empty, a
// server of another cluster at a reused address, or a deposed primary. Redis itself has no such check.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_NAMES_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::engine::redis {

inline constexpr char kAgentUser[] = "mainstay-agent";
inline constexpr char kSpareUser[] = "mainstay-spare";
inline constexpr char kPeerUser[] = "mainstay-peer";
inline constexpr char kBackupUser[] = "mainstay-backup";  // also the address that it announces
inline constexpr char kReplicationPrefix[] = "mainstay-repl-";
inline constexpr char kSiteUser[] = "mainstay-site";
inline constexpr char kShownUser[] = "mainstay-shown";
inline constexpr char kReturnPrefix[] = "mainstay-return-";
inline constexpr char kRelayUser[] =
    "mainstay-relay";                             // no server's: the standby leader's login at its relay
inline constexpr char kReserved[] = "mainstay-";  // prefix of user names
// This key never exists; deleting it proves that the server accepts writes.
inline constexpr char kProbeKey[] = "mainstay:probe";
inline constexpr char kTimeChannel[] = "mainstay:time";  // of the backups' time marks

// The address that a following site announces at its source. No name under .invalid is ever resolved.
inline constexpr char kSiteHostPrefix[] = "mainstay-site-";
inline std::string FormatSiteHost(const std::string& site_id) {
  return kSiteHostPrefix + site_id + ".invalid";
}

struct ReplicationUser {
  std::string cluster_id;  // [0-9a-f]{1,32}
  int64_t epoch = 0;
  friend bool operator==(const ReplicationUser&, const ReplicationUser&) = default;
};
std::string FormatReplicationUser(const ReplicationUser& user);
std::optional<ReplicationUser> ParseReplicationUser(absl::string_view text);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_NAMES_H_
