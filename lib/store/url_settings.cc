#include "lib/store/url_settings.h"

#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {

std::string UrlSettings::Take(const std::string& name, absl::string_view otherwise) {
  known_.insert(name);
  const auto found = query_.find(name);
  if (found == query_.end()) return std::string(otherwise);
  std::string value = std::move(found->second);
  query_.erase(found);
  return value;
}

std::string UrlSettings::TakeOrVariable(const std::string& name, const char* variable,
                                        absl::string_view otherwise) {
  const char* const value = std::getenv(variable);
  return Take(name, value == nullptr || *value == '\0' ? otherwise : value);
}

absl::StatusOr<net::Url> UrlSettings::TakeEndpoint(const std::string& name, absl::string_view otherwise) {
  return ParseEndpoint(Take(name, otherwise), name);
}

absl::Status UrlSettings::CheckNoUnknownSettings() const {
  if (query_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the storage's URL has the unknown setting ", query_.begin()->first, "; there ",
                   known_.empty() ? "are none" : absl::StrCat("are: ", absl::StrJoin(known_, ", "))));
}

}  // namespace mainstay::store
