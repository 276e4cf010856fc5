// Redacts passwords in definitions, including those in the URIs of shovels and federation.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

// Returns `value` with each secret replaced by ***. `field` is its name, which may mark it as a secret.
Json WithoutSecrets(const Json& value, absl::string_view field = "");
// Redacts the secrets of `object` from the broker's `reason`, which may quote it wholly or in part.
std::string WithoutSecretsOf(const Json& object, absl::string_view reason);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_
