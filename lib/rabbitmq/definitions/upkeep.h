// What the maintenance leader does with a cluster's definitions: compares them with what was declared,
// repairs them on request, takes over those of a backup, enables feature flags.
//
//   Declarer declarer(&session);
//   auto report = Compared(&declarer, declared);  // changes nothing
//   auto report = Repaired(&declarer, declared);
//
// Thread rules: blocks for seconds to minutes; one at a time. Errors: a declaration that is none
// (kInvalidArgument), and those of Declarer. No text has a secret.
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
  std::vector<Drift> drift;        // what is otherwise than declared, now
  std::vector<std::string> done;   // what was changed, a sentence each
  std::vector<std::string> idle;   // former users of rotations, as whom nobody is connected now
  std::vector<std::string> notes;  // why a former user is still there, a sentence each
};

struct Declaration {
  std::string topology;  // text of the file
  ReadSecret read;
  // Whether a former user, as whom nobody is connected now, was idle for long enough to go.
  std::function<bool(const std::string& user)> may_go;
};
absl::StatusOr<UpkeepReport> Compared(Declarer* declarer, const Declaration& declared);

// Makes and changes what differs, removes what is declared absent, and former users who may go. What cannot
// be done is left in `drift` with the reason.
absl::StatusOr<UpkeepReport> Repaired(Declarer* declarer, const Declaration& declared);

// The definitions without that user and its rights.
Json WithoutUser(Json definitions, const std::string& user);

// Makes what the definitions have and the cluster lacks. What is there stays as it is: what of it differs is
// reported in `drift`. `own_user` is nobody of the backup's.
absl::StatusOr<UpkeepReport> Restored(Declarer* declarer, const Json& definitions,
                                      const std::string& own_user);

// Of stable ones; refused (kFailedPrecondition) while a member is down or has another version.
absl::Status EnableFlagsSafely(Declarer* declarer, const std::vector<std::string>& members,
                               const std::vector<std::string>& running);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_UPKEEP_H_
