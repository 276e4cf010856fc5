// The users that a cluster has for its source (info/names.h), and the comparison of the applications' users on
// both sides: Redis does not replicate them.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CONF_SITE_USERS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CONF_SITE_USERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/election/record.h"
#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/info/history.h"

namespace mainstay::engine::redis {

// What the holder's server tells the other site. It is the key pattern of a disabled user, because that is neither
// replicated nor saved, and changes in one step.
struct Shown {
  std::string cluster_id;
  int32_t min_replicas = 0;
  election::Site site;
  std::string replid;  // the last one that its agent has recorded
  Forks forks;         // that led to that
  friend bool operator==(const Shown&, const Shown&) = default;
};
AclRules ShownRules(const Shown& shown);
std::optional<Shown> ReadShown(const NamedValues& users);  // of ACL LIST

// These take the SHA-256 of the password, in hex.
AclRules SiteRules(const std::string& hash, bool holder);
AclRules ReturnRules(const std::string& hash);
AclRules SourceRules(const std::string& hash);  // of kSiteUser at a source that is not Mainstay

struct Login {
  bool any_password = false;
  std::set<std::string> hashes;
};
// The enabled users, without Mainstay's own. The rules must give passwords as hashes, as ACL LIST does.
using Logins = std::map<std::string, Login>;
Logins ReadLogins(const NamedValues& users);

// Names of users that log in at one side, and could not at the other.
struct LoginGaps {
  std::vector<std::string> missing;  // or disabled
  std::vector<std::string> other_password;
  std::vector<std::string> need_password;
};
LoginGaps CompareLogins(const Logins& from, const Logins& to);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CONF_SITE_USERS_H_
