// Differences between versions of Redis and Valkey, each with its source, and which version can load which
// RDB file (upgrade, downgrade). docs/VERSIONS.md lists those that users notice.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_INFO_VERSIONS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_INFO_VERSIONS_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::engine::redis {

struct ServerVersion {
  bool valkey = false;
  int major = 0;  // 0: not known
  int minor = 0;
  std::string text;  // "7.2.11"

  std::string ToString() const;  // "Redis 7.2.11"
};
ServerVersion ParseVersion(bool valkey, absl::string_view text);

// Since 7.0 the AOF is several files and a manifest (Redis' release notes 7.0: "Multi Part AOF").
bool HasAofFolder(const ServerVersion& server);

// Until 6.2, REPLICAOF disconnects the server's own replicas (replicationSetMaster in replication.c). They
// reconnect at once, and lose their backlog on any answer other than a refused login.
bool CutsItsReplicas(const ServerVersion& server);

// protected-mode limits a passwordless default user to local connections. Until 6.2 it has no effect if
// `bind` is set (acceptCommonHandler in networking.c), and Mainstay always sets it.
bool HasProtectedMode(const ServerVersion& server);

// Until 8.8, VADD with CAS does not count the attribute that it sets, and a snapshot omits all attributes of a
// vector set whose count is 0 (redis/redis#15270). Also true if the version is not known.
bool MayLoseVectorAttributes(const ServerVersion& server);

// The header of an RDB file: its format, and the server that wrote it.
struct SavedBy {
  bool valkey_format = false;  // "VALKEY080" of Valkey 9; "REDIS0011" otherwise
  int format = 0;              // 0: not known
  ServerVersion writer;
  int64_t begun = 0;   // Unix time; 0: not known
  bool empty = false;  // no key and no function follows
};

// Formats only grow, and no server reads a newer one (RDB_VERSION in rdb.h). 11, of Redis 7.2 and Valkey 7.2
// to 8.1, is the last that both know: Valkey refuses Redis' 12 and later (RDB_FOREIGN_VERSION_MIN).
bool CanRead(const ServerVersion& server, const SavedBy& saved);
// Whether `replica` can load the snapshots of `primary`, and knows the commands in its stream.
bool CanReplicate(const ServerVersion& replica, const ServerVersion& primary);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_INFO_VERSIONS_H_
