// RabbitMQ's definitions (users, virtual hosts, permissions, policies, queues, ...) as JSON, in the form of
// `rabbitmqctl export_definitions`: what a node answers, what is imported, what a backup has.
//
// {"vhosts": [{"name": "/"}], "queues": [{"vhost": "/", "name": "orders", ...}], ...}
//
// Errors: kDataLoss (an answer of another shape), kInvalidArgument (no definitions).
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DEFINITIONS_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DEFINITIONS_H_

#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"
#include "lib/rabbitmq/erlang/text/term.h"

namespace mainstay::rabbitmq {

// A kind of object: its key in the document, its display name, and the fields that identify one.
struct DefinitionKind {
  const char* key;
  const char* name;
  const char* list;  // rabbit_definitions:<list>/0 answers all of them
  std::vector<const char*> identity;
};
// In the order in which they must be created.
const std::array<DefinitionKind, 10>& DefinitionKinds();
const DefinitionKind* FindKind(absl::string_view key);

// The text of a field; "" : there is none.
std::string TextOf(const Json& object, const char* field);

// "queue orders in vhost shop"; long names are truncated.
std::string ObjectName(const DefinitionKind& kind, const Json& object);
// A key that is unique among the objects of one kind.
std::string ObjectKey(const DefinitionKind& kind, const Json& object);

// Converts a node's list of one kind to JSON, without cluster-specific objects
// (internal_cluster_id, ...) and undefined fields.
absl::StatusOr<Json> ReadObjects(const DefinitionKind& kind, const erlang::Term& answer);

// The importable objects of an export from any cluster and version, without that cluster's identity
// (internal_cluster_id, cluster_name). At most 64 MiB.
struct ForeignDefinitions {
  Json definitions = Json::object();
  // (kind, ObjectKey) -> "policies[2]": where it stands in the document.
  std::map<std::pair<std::string, std::string>, std::string> places;
  std::vector<std::string> problems;  // malformed entries; each message begins with the place
};
absl::StatusOr<ForeignDefinitions> ReadForeignDefinitions(absl::string_view text);
// The same, where a single problem is an error.
absl::StatusOr<Json> ReadDefinitions(absl::string_view text);

// Splits the document into self-contained parts of about `bytes`, in import order.
std::vector<Json> SplitDefinitions(const Json& definitions, size_t bytes);
// Splits the objects into two halves; empty if there are fewer than two.
std::vector<Json> HalveDefinitions(const Json& definitions);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DEFINITIONS_H_
