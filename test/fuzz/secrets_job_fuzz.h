// One input through the readers of the charts' Job: its first line is the release, and the rest an object of the
// API server.
#ifndef MAINSTAY_TEST_FUZZ_SECRETS_JOB_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_SECRETS_JOB_FUZZ_H_

#include <string>
#include <utility>

#include "absl/strings/str_split.h"
#include "agent/secrets_job/secret.h"
#include "agent/secrets_job/upgrade_check.h"
#include "test/fuzz/fail.h"

namespace mainstay::secrets_job {

// Whatever the object is, the Secret that is made of it is an object with metadata.
inline void FuzzSecretsJob(const std::string& input) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(input, absl::MaxSplits('\n', 1));
  const auto release = ParseRelease(parts.first);
  if (!release.ok()) return;
  const Json live = ParseJson(parts.second, input.size()).value_or(Json());
  if (release->upgrade)
    CheckUpgrade(*release, *release->upgrade, {live, live, live, live, {live}}).IgnoreError();
  for (const SecretSpec& spec : release->secrets) {
    CheckOwner(*release, spec, live).IgnoreError();
    const auto wanted = WantedSecret(*release, spec, live, live, 1'700'000'000);
    if (wanted.ok() && !wanted->at("metadata").is_object()) FuzzFailed("secrets_job", "no metadata", input);
  }
}

}  // namespace mainstay::secrets_job

#endif  // MAINSTAY_TEST_FUZZ_SECRETS_JOB_FUZZ_H_
