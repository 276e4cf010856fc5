// The query parameters of a storage's URL. Callers take each by name; any that remain are unknown settings.
#ifndef MAINSTAY_LIB_STORE_URL_SETTINGS_H_
#define MAINSTAY_LIB_STORE_URL_SETTINGS_H_

#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/net/url.h"

namespace mainstay::store {

class UrlSettings {
 public:
  explicit UrlSettings(std::map<std::string, std::string> query) : query_(std::move(query)) {}

  bool Has(const std::string& name) const { return query_.count(name) != 0; }
  std::string Take(const std::string& name, absl::string_view otherwise);
  // Like Take, but falls back to an environment variable, such as cloud providers set in pods.
  std::string TakeOrVariable(const std::string& name, const char* variable, absl::string_view otherwise = "");
  // https://HOST[:PORT][/PATH], or http://.
  absl::StatusOr<net::Url> TakeEndpoint(const std::string& name, absl::string_view otherwise);
  // InvalidArgument, listing the known names, if a setting was not taken.
  absl::Status CheckNoUnknownSettings() const;

 private:
  std::map<std::string, std::string> query_;
  std::set<std::string> known_;
};

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_URL_SETTINGS_H_
