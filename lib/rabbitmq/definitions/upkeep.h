// The maintenance leader's operations on definitions: check and repair topology drift, delete users retired
// by a credential rotation, restore a backup, enable feature flags.
//
//   Declarer declarer(&session);
//   auto report = CompareTopology(&declarer, declared);  // changes nothing
//   auto report = RepairTopology(&declarer, declared);
//
// Calls block for seconds to minutes; run one at a time. Errors: kInvalidArgument for a malformed topology,
// and those of Declarer. No message contains a secret.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_UPKEEP_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_UPKEEP_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"
#include "lib/rabbitmq/definitions/declared_users.h"
#include "lib/rabbitmq/definitions/declarer.h"

namespace mainstay::rabbitmq {

struct UpkeepReport {
  size_t declared = 0;
  std::vector<Drift> drift;        // remaining differences from the declaration
  std::vector<std::string> done;   // what was changed, a sentence each
  std::vector<std::string> idle;   // retired users without connections
  std::vector<std::string> notes;  // why a former user is still there, a sentence each
};

struct Declaration {
  std::string topology;  // text of the file
  ReadSecret read;
  // Whether a retired user without connections has been idle long enough to be deleted.
  std::function<bool(const std::string& user)> may_go;
};
absl::StatusOr<UpkeepReport> CompareTopology(Declarer* declarer, const Declaration& declared);

// Creates and updates what differs, and deletes objects declared absent and idle retired users. Failures stay
// in `drift`, with the reason.
absl::StatusOr<UpkeepReport> RepairTopology(Declarer* declarer, const Declaration& declared);

// The definitions without that user and its rights.
Json WithoutUser(Json definitions, const std::string& user);

// Creates the objects that the cluster lacks. Existing ones stay unchanged; their differences are reported in
// `drift`. Entries for `own_user` are ignored.
absl::StatusOr<UpkeepReport> RestoreDefinitions(Declarer* declarer, const Json& definitions,
                                                const std::string& own_user);

// Enables all stable feature flags. kFailedPrecondition while a member is down or has another version.
absl::Status EnableFlagsSafely(Declarer* declarer, const std::vector<std::string>& members,
                               const std::vector<std::string>& running);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_UPKEEP_H_
