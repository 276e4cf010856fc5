// What one Secret of a release should hold, given what it holds now. A password that is there is never
// changed, and keys, labels and annotations of others stay. No I/O; errors never quote a Secret's data.
#ifndef MAINSTAY_AGENT_SECRETS_JOB_SECRET_H_
#define MAINSTAY_AGENT_SECRETS_JOB_SECRET_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "agent/secrets_job/release.h"
#include "lib/base/json.h"

namespace mainstay::secrets_job {

// FailedPrecondition if a Secret of this name exists and is not the release's to change.
absl::Status CheckOwner(const Release& release, const SecretSpec& spec, const Json& live);

// The whole object. `live` is null if there is none. `issuer`: the Secret that the certificate's
// issuer_secret names, as it is by now. `now`: seconds since 1970.
absl::StatusOr<Json> WantedSecret(const Release& release, const SecretSpec& spec, const Json& live,
                                  const Json& issuer, int64_t now);

}  // namespace mainstay::secrets_job

#endif  // MAINSTAY_AGENT_SECRETS_JOB_SECRET_H_
