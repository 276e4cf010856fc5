// Redacts passwords and other secret settings, recognized by their names, from logs, status and errors.
// (lib/audit/redact.h finds secrets in text that other programs wrote.)
//
//   ShownValue("requirepass", "hunter2") -> "***"
#ifndef MAINSTAY_LIB_BASE_SECRETS_H_
#define MAINSTAY_LIB_BASE_SECRETS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay {

// True for "default_pass", false for "ssl_key_file".
bool IsSecretName(absl::string_view name);
std::string ShownValue(absl::string_view name, absl::string_view value);

// Redacts the secret values of `settings`, also parts of them, from a server's message.
std::string WithoutSecrets(absl::string_view words, const std::map<std::string, std::string>& settings);
// The same for a list of secrets. One of fewer than `shortest` bytes may be part of any word, so it is hidden
// only where it is quoted.
std::string WithoutValues(absl::string_view words, std::vector<std::string> secrets, size_t shortest);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_SECRETS_H_
