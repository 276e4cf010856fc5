// Imports a definitions file, exported from any cluster, after a broker's start. Rejected objects are
// reported with their place in the file; all others are created.
//
//   auto report = LoadDefinitions(&declarer, text, "mainstay");
//   report->refused[0].sentence;  // "policies[0] (policy limit in vhost /): apply-to 'x' unrecognised"
//
// The report is stored in the broker's Erlang VM, so a restarted agent knows that the import is done and what
// was rejected. Calls block for seconds to minutes; run one at a time. Errors: kInvalidArgument for a
// malformed file, and those of Declarer (outcome unknown; retry). No message contains a secret.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_LOADING_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_LOADING_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"
#include "lib/rabbitmq/definitions/declarer.h"

namespace mainstay::rabbitmq {

struct LoadReport {
  struct Rejection {
    std::string sentence;
    std::string kind, key;  // ObjectKey; "": a malformed entry
    bool missing = false;   // nothing of that name is there
  };
  size_t objects = 0;              // of the file
  std::vector<Rejection> refused;  // at most kMaxRefused
  size_t more = 0;                 // refused beyond that
  std::string unverified;          // why the result could not be checked; "": it was
  std::string source;              // SourceOf the file; "": loaded by an agent that did not record it
};
inline constexpr size_t kMaxRefused = 200;
// Changes when the file's text does.
std::string SourceOf(absl::string_view text);

// Entries for `own_user` are ignored. `kept_users` get the file's permissions but keep their password and
// tags. After an error the import may be incomplete.
absl::StatusOr<LoadReport> LoadDefinitions(Declarer* declarer, absl::string_view text,
                                           const std::string& own_user,
                                           const std::vector<std::string>& kept_users = {});
// Drops from the report the missing objects that have been created since.
absl::Status Recheck(Declarer* declarer, LoadReport* report);

// The report lasts as long as the broker's Erlang VM. nullopt: nothing was imported in this run yet.
absl::StatusOr<std::optional<LoadReport>> RecallReport(erlang::Caller* caller);
absl::Status KeepReport(erlang::Caller* caller, const LoadReport& report);

std::string EncodeReport(const LoadReport& report);
absl::StatusOr<LoadReport> DecodeReport(absl::string_view text);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_LOADING_H_
