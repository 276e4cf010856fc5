// Settings whose value is a secret, by their name: it is kept out of logs, statuses and everything else that
// people see. (lib/audit/redact.h finds secrets in text that others wrote.)
//
//   ShownValue("requirepass", "geheim")                                       -> "***"
#ifndef MAINSTAY_LIB_BASE_SECRETS_H_
#define MAINSTAY_LIB_BASE_SECRETS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace mainstay {

// "default_pass", not "ssl_key_file".
bool IsSecretName(absl::string_view name);
std::string ShownValue(absl::string_view name, absl::string_view value);

// The words of a server about these settings, which may repeat a value, also a part of it.
std::string WithoutSecrets(absl::string_view words, const std::map<std::string, std::string>& settings);
// The same for a list of secrets. One of fewer than `shortest` bytes may be part of any word, so it is hidden
// only where it is quoted.
std::string WithoutValues(absl::string_view words, std::vector<std::string> secrets, size_t shortest);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_SECRETS_H_
