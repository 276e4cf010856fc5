// What differs between versions of Redis and Valkey, and where that is written down. docs/VERSIONS.md lists
// those that users notice.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_TRAITS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_TRAITS_H_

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

// 7.0 made several files and a manifest of the append-only file (Redis' release notes 7.0: "Multi Part AOF").
bool HasAofFolder(const ServerVersion& server);

// REPLICAOF ends the links of the server's own replicas (replicationSetMaster in replication.c until 6.2). They
// come back at once, and lose their backlog when they are told anything but that their login is refused.
bool CutsItsReplicas(const ServerVersion& server);

// protected-mode keeps a user default without a password to this machine. Until 6.2 not where `bind` is set
// (acceptCommonHandler in networking.c), and Mainstay always sets it.
bool HasProtectedMode(const ServerVersion& server);

// Who wrote an RDB file, as its first bytes tell.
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

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_TRAITS_H_
