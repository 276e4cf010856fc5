// Google Cloud credentials: bearer tokens by a service account's key, by workload identity federation (an
// external account), or from the metadata server, which GKE also uses.
#ifndef MAINSTAY_LIB_STORE_GOOGLE_LOGIN_H_
#define MAINSTAY_LIB_STORE_GOOGLE_LOGIN_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"
#include "lib/net/http_client.h"
#include "lib/net/url.h"
#include "lib/store/route.h"
#include "lib/store/token_login.h"

namespace mainstay::store {

inline constexpr size_t kMaxGoogleKey = 64 * 1024;
inline constexpr char kGoogleScope[] = "https://www.googleapis.com/auth/devstorage.read_write";

struct GoogleOptions {
  std::string credentials_dir;  // with the file GOOGLE_APPLICATION_CREDENTIALS, as gcloud writes it
  std::string token_endpoint;   // "": what the file says
  Route route;
};
std::unique_ptr<TokenLogin> MakeGoogleFileLogin(GoogleOptions options);

std::unique_ptr<TokenLogin> MakeGoogleInstanceLogin(const net::Url& endpoint);

struct ServiceAccountKey {
  std::string email, key_id, private_key, token_uri;
};
struct ExternalAccount {
  std::string audience, token_type, token_file, token_url;
  std::string impersonation_url;  // of a service account; "": the pool's own identity has the rights
};
// Exactly one of the two is set.
struct GoogleKey {
  std::optional<ServiceAccountKey> account;
  std::optional<ExternalAccount> external;
};
absl::StatusOr<GoogleKey> ParseGoogleKey(absl::string_view json);

// The signed claim (a JWT by RS256) that the token service exchanges.
absl::StatusOr<std::string> SignClaim(const ServiceAccountKey& key, const std::string& audience,
                                      int64_t unix_ms);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_GOOGLE_LOGIN_H_
