#include "lib/rabbitmq/definitions/secrets.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/audit/redact.h"
#include "lib/base/secrets.h"

namespace mainstay::rabbitmq {
namespace {

constexpr size_t kShortest = 3;  // shorter secrets would match almost any text

// The password of amqp://user:password@host, however wrong the URI is: up to the last @. Empty: it has none.
absl::string_view PasswordOf(absl::string_view uri) {
  const size_t scheme = uri.find("://");
  if (scheme == uri.npos) return {};
  const size_t colon = uri.find(':', scheme + 3), at = uri.rfind('@');
  if (colon == uri.npos || at == uri.npos || at < colon) return {};
  return uri.substr(colon + 1, at - colon - 1);
}

void Collect(const Json& value, absl::string_view field, std::vector<std::string>* out) {
  if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    const absl::string_view secret = IsSecretName(field) ? absl::string_view(text) : PasswordOf(text);
    if (secret.size() >= kShortest) out->emplace_back(secret);
  } else if (value.is_object()) {
    for (const auto& [name, item] : value.items()) Collect(item, name, out);
  } else if (value.is_array()) {
    for (const Json& item : value) Collect(item, field, out);
  }
}

}  // namespace

Json WithoutSecrets(const Json& value, absl::string_view field) {
  if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    if (IsSecretName(field)) return std::string(audit::kStars);
    const absl::string_view password = PasswordOf(text);
    if (password.empty()) return audit::Redact(text);
    const size_t at = static_cast<size_t>(password.data() - text.data());
    return absl::StrCat(text.substr(0, at), audit::kStars, text.substr(at + password.size()));
  }
  Json out = value;
  if (value.is_object()) {
    for (const auto& [name, item] : value.items()) out[name] = WithoutSecrets(item, name);
  } else if (value.is_array()) {
    for (Json& item : out) item = WithoutSecrets(item, field);
  }
  return out;
}

std::string WithoutSecretsOf(const Json& object, absl::string_view reason) {
  std::vector<std::string> secrets;
  Collect(object, "", &secrets);
  return audit::Redact(WithoutValues(reason, std::move(secrets), kShortest));
}

}  // namespace mainstay::rabbitmq
