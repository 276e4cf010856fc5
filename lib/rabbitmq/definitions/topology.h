// What a cluster shall have: users, vhosts, permissions, policies, exchanges, queues and bindings of a file
// (YAML or JSON), with the fields of RabbitMQ's messaging topology operator; those of an export are taken as well.
//
//   vhosts: [{name: shop, defaultQueueType: quorum}]
//   users: [{name: shop, passwordFile: /run/secrets/shop/password}]
//   permissions: [{user: shop, vhost: shop, permissions: {configure: "", write: ".*", read: ".*"}}]
//   queues: [{name: orders, vhost: shop}, {name: old, vhost: shop, absent: true}]
//
// Errors: kInvalidArgument, naming the object, its field and what is wanted.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

struct DeclaredUser {
  std::string name;
  // Two users that take turns as the credentials of the account `name`; empty: the user is `name`.
  std::vector<std::string> rotation;
  std::string username_file;  // of a rotation: who of the two is in force
  std::string password_file;  // "" : the password is not declared
  Json fields;                // "tags", "limits": those that are declared, as in the definitions
};

struct Topology {
  Json definitions;  // as in definitions.h, without users; permissions name accounts
  std::vector<DeclaredUser> users;
  Json absent;  // the same form, with users: what shall not be there
  size_t size() const;
};

absl::StatusOr<Topology> ParseTopology(const std::string& text);
// The type of queues whose declaration says nothing: that of their vhost in `actual`, the broker's definitions. An
// import does not ask for it. Queues that are there stay as they are.
void SetQueueTypes(const Json& actual, Json* definitions);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_TOPOLOGY_H_
