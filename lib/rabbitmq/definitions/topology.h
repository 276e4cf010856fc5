// Parses the declarative topology file (YAML or JSON): users, vhosts, permissions, policies, exchanges,
// queues and bindings. Fields are named as in RabbitMQ's messaging topology
// operator or as in a definitions export.
//
//   vhosts: [{name: shop, defaultQueueType: quorum}]
//   users: [{name: shop, passwordFile: /run/secrets/shop/password}]
//   permissions: [{user: shop, vhost: shop, permissions: {configure: "", write: ".*", read: ".*"}}]
//   queues: [{name: orders, vhost: shop}, {name: old, vhost: shop, absent: true}]
//
// Errors: kInvalidArgument, naming the object, its field and what was expected.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

struct DeclaredUser {
  std::string name;
  // Two users that alternate as the credentials of the account `name`; empty: the user is `name`.
  std::vector<std::string> rotation;
  std::string username_file;  // names the rotation's current user
  std::string password_file;  // "" : the password is not declared
  Json fields;                // "tags", "limits": those that are declared, as in the definitions
};

struct Topology {
  Json definitions;  // as in definitions.h, without users; permissions name accounts
  std::vector<DeclaredUser> users;
  Json absent;  // the same form, with users: objects to delete
  size_t size() const;
};

absl::StatusOr<Topology> ParseTopology(const std::string& text);
// Gives new queues without a declared type their vhost's default type from `actual`, the broker's
// definitions, because an import ignores that default.
void SetQueueTypes(const Json& actual, Json* definitions);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_
