// Hashes and verifies passwords in RabbitMQ's format: base64(4-byte salt + digest(salt + password)).
#ifndef MAINSTAY_LIB_RABBITMQ_DEFINITIONS_PASSWORD_H_
#define MAINSTAY_LIB_RABBITMQ_DEFINITIONS_PASSWORD_H_

#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::rabbitmq {

inline constexpr char kPasswordHashing[] = "rabbit_password_hashing_sha256";

// With a new salt, for kPasswordHashing.
std::string HashPassword(absl::string_view password);
// Also false for an algorithm that is not built into RabbitMQ.
bool IsPassword(absl::string_view password, absl::string_view hash, absl::string_view algorithm);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_DEFINITIONS_PASSWORD_H_
