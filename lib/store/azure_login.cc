#include "lib/store/azure_login.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/result.h"
#include "lib/store/storage_api.h"
#include "lib/store/token_service.h"

namespace mainstay::store {
namespace {

constexpr char kAssertion[] = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

class WorkloadLogin : public TokenLogin {
 public:
  explicit WorkloadLogin(AzureWorkload workload)
      : workload_(std::move(workload)), service_(workload_.endpoint, workload_.route) {}

  absl::StatusOr<std::string> Fetch(MonoTime deadline, Duration* valid) override {
    if (workload_.tenant.empty() || workload_.client.empty()) {
      return absl::FailedPreconditionError(
          "login=workload-identity needs to know the identity: set tenant=ID and client=ID in the storage's "
          "URL");
    }
    MAINSTAY_ASSIGN_OR_RETURN(const std::string token, ReadIdentityToken(workload_.token_file));
    TokenService::Question question = Form({{"client_id", workload_.client},
                                            {"scope", "https://storage.azure.com/.default"},
                                            {"client_assertion_type", kAssertion},
                                            {"client_assertion", token},
                                            {"grant_type", "client_credentials"}});
    question.target = absl::StrCat(absl::StripSuffix(service_.url().path, "/"), "/",
                                   net::PercentEncode(workload_.tenant), "/oauth2/v2.0/token");
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service_.Ask(question, deadline));
    return ParseToken(answer, valid);
  }
  void Interrupt() override { service_.Interrupt(); }
  std::string Describe() const override { return absl::StrCat("the identity ", workload_.client); }

 private:
  const AzureWorkload workload_;
  TokenService service_;
};

class AzureInstanceLogin : public TokenLogin {
 public:
  AzureInstanceLogin(const net::Url& endpoint, std::string client)
      : client_(std::move(client)), service_(endpoint, Route{}) {}

  absl::StatusOr<std::string> Fetch(MonoTime deadline, Duration* valid) override {
    TokenService::Question question;
    question.target =
        absl::StrCat("/metadata/identity/oauth2/token?api-version=2018-02-01&resource=",
                     net::PercentEncode("https://storage.azure.com/"),
                     client_.empty() ? "" : absl::StrCat("&client_id=", net::PercentEncode(client_)));
    question.headers = {{"Metadata", "true"}};
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service_.Ask(question, deadline));
    return ParseToken(answer, valid);
  }
  void Interrupt() override { service_.Interrupt(); }
  std::string Describe() const override {
    return client_.empty() ? "the identity of this machine" : absl::StrCat("the identity ", client_);
  }

 private:
  const std::string client_;
  TokenService service_;
};

}  // namespace

std::unique_ptr<TokenLogin> MakeAzureWorkloadLogin(AzureWorkload workload) {
  return std::make_unique<WorkloadLogin>(std::move(workload));
}
std::unique_ptr<TokenLogin> MakeAzureInstanceLogin(const net::Url& endpoint, std::string client) {
  return std::make_unique<AzureInstanceLogin>(endpoint, std::move(client));
}

}  // namespace mainstay::store
