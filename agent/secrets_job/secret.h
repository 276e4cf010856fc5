// What one Secret of a release should hold, given what it holds now. A password that is there is never
// changed, and keys, labels and annotations of others stay. No I/O; errors never quote a Secret's data.
//
// A certificate is renewed when a third of its life is left, or at the time in the annotation mainstay.io/renew-at.
// A CA keeps its key. The agents' CA has none left, so it is replaced in three runs, between which the pods catch up:
//   1. ca.crt also gets the new CA. Its certificate waits in next.crt and next.key.
//   2. These become tls.crt and tls.key. former-ca.crt remembers the old CA.
//   3. ca.crt loses the old CA.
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
// issuer_secret or ca_from names, as it is by now. `now`: seconds since 1970.
absl::StatusOr<Json> WantedSecret(const Release& release, const SecretSpec& spec, const Json& live,
                                  const Json& issuer, int64_t now);

}  // namespace mainstay::secrets_job

#endif  // MAINSTAY_AGENT_SECRETS_JOB_SECRET_H_
