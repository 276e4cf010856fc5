// Parses the keys for backup encryption (age-encryption.org/v1, X25519). A recipient is a public key, an
// identity a private key.
//
//   age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p        what `age-keygen` prints
//   AGE-SECRET-KEY-1...                                                   what it writes into its file
//
// Errors: InvalidArgument; text that is recognized as a private key is not quoted.
#ifndef MAINSTAY_LIB_AGE_AGE_KEYS_H_
#define MAINSTAY_LIB_AGE_AGE_KEYS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace mainstay::backup {

struct AgeRecipient {
  std::string key;  // 32 bytes
};
struct AgeIdentity {
  std::string key;  // 32 bytes
  std::string public_key;
};

absl::StatusOr<AgeRecipient> ParseRecipient(absl::string_view text);
absl::StatusOr<std::vector<AgeRecipient>> ParseRecipients(const std::vector<std::string>& texts);
// A file of identities as `age-keygen` writes it: one a line, with comments (#).
absl::StatusOr<std::vector<AgeIdentity>> ParseIdentities(absl::string_view text);
// Reads and parses such a file, which other users must not be able to read.
absl::StatusOr<std::vector<AgeIdentity>> ReadIdentities(const std::string& path);

// The X25519 shared secret; "" if a key is invalid.
std::string SharedSecret(const std::string& private_key, const std::string& public_key);
std::string PublicKeyOf(const std::string& private_key);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_AGE_AGE_KEYS_H_
