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

// A kind of objects: its key in the document, what people call one, and what tells one from the next.
struct DefinitionKind {
  const char* key;
  const char* name;
  const char* list;  // rabbit_definitions:<list>/0 answers all of them
  std::vector<const char*> identity;
};
// In the order in which they must be made.
const std::array<DefinitionKind, 10>& DefinitionKinds();
const DefinitionKind* FindKind(absl::string_view key);

// The text of a field; "" : there is none.
std::string TextOf(const Json& object, const char* field);

// "queue orders in vhost shop"; texts of strangers are cut.
std::string ObjectName(const DefinitionKind& kind, const Json& object);
// Tells one object of a kind from all others of it.
std::string ObjectKey(const DefinitionKind& kind, const Json& object);

// What a node answers to a kind's list, without what belongs to that cluster alone (internal_cluster_id, ...)
// and without what is not known to it (undefined).
absl::StatusOr<Json> ReadObjects(const DefinitionKind& kind, const erlang::Term& answer);

// A document that was exported somewhere, of any version: the objects that a broker may be asked to make.
// Without what identifies the other cluster (internal_cluster_id, cluster_name). At most 64 MiB.
struct ForeignDefinitions {
  Json definitions = Json::object();
  // (kind, ObjectKey) -> "policies[2]": where it stands in the document.
  std::map<std::pair<std::string, std::string>, std::string> places;
  std::vector<std::string>
      problems;  // what cannot even be asked for, a sentence each that begins with its place
};
absl::StatusOr<ForeignDefinitions> ReadForeignDefinitions(absl::string_view text);
// The same, where a single problem is an error.
absl::StatusOr<Json> ReadDefinitions(absl::string_view text);

// The document in parts of about `bytes`, each good for itself, in the order in which they must be imported.
std::vector<Json> SplitDefinitions(const Json& definitions, size_t bytes);
// The first half of its objects and the second; nothing: there is one at most.
std::vector<Json> HalveDefinitions(const Json& definitions);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_DEFINITIONS_H_
