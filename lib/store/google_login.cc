#include "lib/store/google_login.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/store/storage_api.h"
#include "lib/store/token_service.h"

namespace mainstay::store {
namespace {

constexpr char kFile[] = "GOOGLE_APPLICATION_CREDENTIALS";
constexpr char kJwtGrant[] = "urn:ietf:params:oauth:grant-type:jwt-bearer";
constexpr char kExchangeGrant[] = "urn:ietf:params:oauth:grant-type:token-exchange";
constexpr char kAccessToken[] = "urn:ietf:params:oauth:token-type:access_token";
constexpr char kCloudScope[] = "https://www.googleapis.com/auth/cloud-platform";
constexpr int64_t kMaxSkewMs = 60'000;

class GoogleFileLogin : public TokenLogin {
 public:
  explicit GoogleFileLogin(GoogleOptions options) : options_(std::move(options)), services_(options_.route) {}

  absl::StatusOr<std::string> Fetch(MonoTime deadline, Duration* valid) override;
  void Interrupt() override { services_.Interrupt(); }
  std::string Describe() const override {
    return absl::StrCat("the account of ", options_.credentials_dir, "/", kFile);
  }

 private:
  std::string Endpoint(const std::string& of_file) const {
    return options_.token_endpoint.empty() ? of_file : options_.token_endpoint;
  }
  absl::StatusOr<std::string> ByKey(const ServiceAccountKey& key, MonoTime deadline, Duration* valid);
  absl::StatusOr<std::string> ByExchange(const ExternalAccount& account, MonoTime deadline, Duration* valid);
  absl::StatusOr<std::string> Impersonate(const std::string& url, const std::string& token, MonoTime deadline,
                                          Duration* valid);

  const GoogleOptions options_;
  int64_t clock_offset_ms_ = 0;
  TokenServices services_;
};

absl::StatusOr<std::string> GoogleFileLogin::Fetch(MonoTime deadline, Duration* valid) {
  const std::string path = absl::StrCat(options_.credentials_dir, "/", kFile);
  const absl::StatusOr<std::string> text = ReadSecretFile(path, kMaxGoogleKey);
  if (absl::IsNotFound(text.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("there is no file ", path, "; put a service account's key (JSON) there"));
  }
  if (!text.ok()) return text.status();
  const absl::StatusOr<GoogleKey> key = ParseGoogleKey(*text);
  if (!key.ok()) return absl::FailedPreconditionError(absl::StrCat(path, ": ", key.status().message()));
  return key->account ? ByKey(*key->account, deadline, valid) : ByExchange(*key->external, deadline, valid);
}

absl::StatusOr<std::string> GoogleFileLogin::ByKey(const ServiceAccountKey& key, MonoTime deadline,
                                                   Duration* valid) {
  MAINSTAY_ASSIGN_OR_RETURN(TokenService* const service, services_.At(Endpoint(key.token_uri), "token_uri"));
  for (int attempt = 0;; ++attempt) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string claim,
                              SignClaim(key, key.token_uri, UnixMillis() + clock_offset_ms_));
    const absl::StatusOr<std::string> answer =
        service->Ask(Form({{"grant_type", kJwtGrant}, {"assertion", claim}}), deadline);
    if (answer.ok()) return ParseToken(*answer, valid);
    // The service refuses a JWT from a skewed clock; then retry with the service's time.
    const int64_t offset = service->clock_offset_ms();
    if (attempt > 0 || !absl::IsFailedPrecondition(answer.status()) ||
        std::abs(offset - clock_offset_ms_) < kMaxSkewMs)
      return answer.status();
    clock_offset_ms_ = offset;
  }
}

absl::StatusOr<std::string> GoogleFileLogin::ByExchange(const ExternalAccount& account, MonoTime deadline,
                                                        Duration* valid) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string token, ReadIdentityToken(account.token_file));
  MAINSTAY_ASSIGN_OR_RETURN(TokenService* const service,
                            services_.At(Endpoint(account.token_url), "token_url"));
  const bool impersonates = !account.impersonation_url.empty();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string answer,
                            service->Ask(Form({{"grant_type", kExchangeGrant},
                                               {"audience", account.audience},
                                               {"scope", impersonates ? kCloudScope : kGoogleScope},
                                               {"requested_token_type", kAccessToken},
                                               {"subject_token_type", account.token_type},
                                               {"subject_token", token}}),
                                         deadline));
  MAINSTAY_ASSIGN_OR_RETURN(std::string access, ParseToken(answer, valid));
  if (!impersonates) return access;
  return Impersonate(account.impersonation_url, access, deadline, valid);
}

absl::StatusOr<std::string> GoogleFileLogin::Impersonate(const std::string& url, const std::string& token,
                                                         MonoTime deadline, Duration* valid) {
  MAINSTAY_ASSIGN_OR_RETURN(TokenService* const service,
                            services_.At(url, "service_account_impersonation_url"));
  TokenService::Question question;
  question.method = "POST";
  question.headers = {{"Authorization", absl::StrCat("Bearer ", token)},
                      {"Content-Type", "application/json"}};
  question.body = DumpJson(Json{{"scope", {kGoogleScope}}, {"lifetime", "3600s"}});
  MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service->Ask(question, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(answer, kMaxGoogleKey));
  const JsonView view(&json, "the token");
  MAINSTAY_ASSIGN_OR_RETURN(std::string access, view.String("accessToken", kMaxGoogleKey));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string expires, view.String("expireTime", 64));
  const std::optional<int64_t> end = ParseUtc(expires);
  if (!end || !IsCredential(access)) return view.Wrong("accessToken", "a token with an expiry");
  const int64_t left = *end - UnixMillis() - service->clock_offset_ms();
  *valid = std::chrono::milliseconds(std::clamp<int64_t>(left, 0, 43'200'000));
  return access;
}

class GoogleInstanceLogin : public TokenLogin {
 public:
  explicit GoogleInstanceLogin(const net::Url& endpoint) : service_(endpoint, Route{}) {}

  absl::StatusOr<std::string> Fetch(MonoTime deadline, Duration* valid) override {
    TokenService::Question question;
    question.target = "/computeMetadata/v1/instance/service-accounts/default/token";
    question.headers = {{"Metadata-Flavor", "Google"}};
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service_.Ask(question, deadline));
    return ParseToken(answer, valid);
  }
  void Interrupt() override { service_.Interrupt(); }
  std::string Describe() const override { return "the service account of this machine or pod"; }

 private:
  TokenService service_;
};

}  // namespace

std::unique_ptr<TokenLogin> MakeGoogleFileLogin(GoogleOptions options) {
  return std::make_unique<GoogleFileLogin>(std::move(options));
}
std::unique_ptr<TokenLogin> MakeGoogleInstanceLogin(const net::Url& endpoint) {
  return std::make_unique<GoogleInstanceLogin>(endpoint);
}

}  // namespace mainstay::store
