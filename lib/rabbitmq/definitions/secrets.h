// Redacts passwords in definitions, including those in the URIs of shovels and federation.
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "lib/base/json.h"

namespace mainstay::rabbitmq {

// `value` with *** in the place of each secret; `field`: its name, as "password" says what it has.
Json WithoutSecrets(const Json& value, absl::string_view field = "");
// Why a broker refused `object`, which it may quote, whole or in parts.
std::string WithoutSecretsOf(const Json& object, absl::string_view reason);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_SECRETS_H_
