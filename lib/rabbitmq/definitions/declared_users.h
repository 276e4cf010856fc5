// Turns declared users into definitions, with passwords from files, and implements credential rotation.
//
// A rotating account has two users that alternate; the username file names the current one. The other keeps
// its password and permissions while it exists, so that its connections survive.
//
// Pure except for `read`. No message contains a password or its hash.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARED_USERS_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARED_USERS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"
#include "lib/rabbitmq/definitions/drift.h"
#include "lib/rabbitmq/definitions/topology.h"

namespace mainstay::rabbitmq {

// A user of a rotating account that still exists but is no longer the current one.
struct FormerUser {
  std::string name;
  std::string account;
  std::string current;
};

struct WantedDefinitions {
  Json definitions;  // with users, and permissions for each of them
  std::vector<FormerUser> former;
  std::vector<Drift> problems;  // users whose files cannot be read: they are left as they are
};

// `read` returns the content of a username or password file; `actual` is the broker's definitions.
using ReadSecret = std::function<absl::StatusOr<std::string>(const std::string& path)>;
WantedDefinitions ResolveUsers(const Topology& topology, const Json& actual, const ReadSecret& read);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DECLARED_USERS_H_
