// Which credentials a storage's URL asks for: login=... and its settings. Keys in files are the default, and
// no metadata service is ever asked unless login=instance says so. Only for open_store.cc.
#ifndef MAINSTAY_LIB_STORE_OPEN_LOGIN_H_
#define MAINSTAY_LIB_STORE_OPEN_LOGIN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/store/aws_login.h"
#include "lib/store/route.h"
#include "lib/store/token_login.h"
#include "lib/store/url_settings.h"

namespace mainstay::store {

struct LoginOptions {
  std::string credentials_dir;
  Routes routes;
};
absl::StatusOr<std::unique_ptr<S3Login>> OpenS3Login(const LoginOptions& options, const std::string& region,
                                                     UrlSettings* settings);
// Null: the key or SAS token of credentials_dir.
absl::StatusOr<std::unique_ptr<TokenLogin>> OpenAzureLogin(const LoginOptions& options,
                                                           UrlSettings* settings);
absl::StatusOr<std::unique_ptr<TokenLogin>> OpenGoogleLogin(const LoginOptions& options,
                                                            UrlSettings* settings);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_OPEN_LOGIN_H_
