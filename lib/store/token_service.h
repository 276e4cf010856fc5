// An HTTP client for services that issue storage credentials: OAuth token endpoints, STS, metadata servers.
//
// Errors: Unavailable (transient), FailedPrecondition (refused, with the service's reason). Messages never
// include the request.
// Thread rules: one thread at a time; Interrupt from any.
#ifndef MAINSTAY_LIB_STORE_TOKEN_SERVICE_H_
#define MAINSTAY_LIB_STORE_TOKEN_SERVICE_H_

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/net/http_client.h"
#include "lib/net/url.h"
#include "lib/store/route.h"

namespace mainstay::store {

class TokenService {
 public:
  TokenService(const net::Url& url, const Route& route);

  struct Question {
    std::string method = "GET";
    std::string target;  // "": the path of the service's URL
    net::Headers headers;
    std::string body;
  };
  // The body of an answer of 200.
  absl::StatusOr<std::string> Ask(const Question& question, MonoTime deadline);
  void Interrupt() { http_.Interrupt(); }
  // The service's clock minus ours, as of its last response.
  int64_t clock_offset_ms() const { return clock_offset_ms_; }
  const net::Url& url() const { return url_; }

 private:
  const net::Url url_;
  net::HttpClient http_;
  int64_t clock_offset_ms_ = 0;
};

// Caches clients by URL, for addresses that come from files and may change.
class TokenServices {
 public:
  explicit TokenServices(Route route) : route_(std::move(route)) {}
  // Good until the next call. InvalidArgument names the `setting` that the URL is of.
  absl::StatusOr<TokenService*> At(const std::string& url, absl::string_view setting);
  void Interrupt();

 private:
  const Route route_;
  std::mutex mutex_;  // guards what follows: Interrupt comes from any thread
  bool interrupted_ = false;
  std::map<std::string, std::unique_ptr<TokenService>> services_;
};

// "a=1&b=2", encoded, as the body of a POST, with its header.
TokenService::Question Form(const std::vector<std::pair<std::string, std::string>>& fields);

// {"access_token": "...", "expires_in": 3600}, as OAuth 2.0 has it; some write the number as a text.
absl::StatusOr<std::string> ParseToken(absl::string_view json, Duration* valid);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_TOKEN_SERVICE_H_
