// Definitions that every broker takes up after its start, as they were exported from any cluster: what the
// broker refuses is reported with its place in the file, and all else is made.
//
//   auto report = LoadDefinitions(&declarer, text, "mainstay");
//   report->refused[0].sentence;  // "policies[0] (policy limit in vhost /): apply-to 'x' unrecognised"
//
// The report is kept in the broker's virtual machine, so an agent that comes back knows what was refused, and
// that this run was served. Thread rules: blocks for seconds to minutes; one at a time. Errors: a text that
// is none (kInvalidArgument), and those of Declarer: nothing is known, try again. No text has a secret.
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
    std::string kind, key;  // ObjectKey; "": an object that nobody could ask for
    bool missing = false;   // nothing of that name is there
  };
  size_t objects = 0;              // of the file
  std::vector<Rejection> refused;  // at most kMaxRefused
  size_t more = 0;                 // refused beyond that
  std::string unverified;          // why it is not known what the broker has made of them; "": it is
};
inline constexpr size_t kMaxRefused = 200;

// `own_user` is nobody of the file's. `kept_users` have the rights that it gives them, and keep their password and
// tags. An error: nothing, or not all, was taken.
absl::StatusOr<LoadReport> LoadDefinitions(Declarer* declarer, absl::string_view text,
                                           const std::string& own_user,
                                           const std::vector<std::string>& kept_users = {});
// Takes out what was missing and is there now: a person made it.
absl::Status Recheck(Declarer* declarer, LoadReport* report);

// In the broker's virtual machine: gone when that ends. Nothing: this run was not served yet.
absl::StatusOr<std::optional<LoadReport>> RecallReport(erlang::Caller* caller);
absl::Status KeepReport(erlang::Caller* caller, const LoadReport& report);

std::string EncodeReport(const LoadReport& report);
absl::StatusOr<LoadReport> DecodeReport(absl::string_view text);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_LOADING_H_
