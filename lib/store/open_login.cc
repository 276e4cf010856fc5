#include "lib/store/open_login.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/store/aws_address.h"
#include "lib/store/azure_login.h"
#include "lib/store/google_login.h"
#include "lib/store/storage_api.h"

namespace mainstay::store {
namespace {

// AWS and Azure use the same address.
constexpr char kMetadataService[] = "http://169.254.169.254";
constexpr char kGoogleMetadata[] = "http://metadata.google.internal";
// Where the Helm chart puts the token of the pod.
constexpr char kTokenFile[] = "/etc/mainstay/identity/token";

absl::Status NeedsFiles(const char* scheme, const char* files, const char* other) {
  return absl::InvalidArgumentError(absl::StrCat(scheme, " needs credentials: a directory with ", files,
                                                 ", or another login in the URL: ", other));
}

absl::Status UnknownLogin(const std::string& login, const char* known) {
  return absl::InvalidArgumentError(
      absl::StrCat("login=", login, " of the storage's URL is unknown; there are: ", known));
}

// No default address: EKS names it in every pod that has a role.
absl::StatusOr<std::unique_ptr<S3Login>> OpenPodIdentityLogin(const LoginOptions& options,
                                                              UrlSettings* settings) {
  PodIdentity identity;
  const std::string endpoint =
      settings->TakeOrVariable("login-endpoint", "AWS_CONTAINER_CREDENTIALS_FULL_URI");
  if (!endpoint.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(identity.endpoint, ParseEndpoint(endpoint, "login-endpoint"));
  }
  MAINSTAY_ASSIGN_OR_RETURN(identity.route, options.routes.ToLocalService(identity.endpoint));
  identity.token_file =
      settings->TakeOrVariable("token-file", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", kTokenFile);
  return MakePodIdentityLogin(std::move(identity));
}

}  // namespace

absl::StatusOr<std::unique_ptr<S3Login>> OpenS3Login(const LoginOptions& options, const std::string& region,
                                                     UrlSettings* settings) {
  const std::string login = settings->Take("login", "keys");
  if (login == "web-identity") {
    WebIdentity identity;
    MAINSTAY_ASSIGN_OR_RETURN(identity.endpoint,
                              settings->TakeEndpoint("sts-endpoint", AwsEndpoint("sts", region)));
    MAINSTAY_ASSIGN_OR_RETURN(identity.route, options.routes.ToTokenService());
    identity.role = settings->TakeOrVariable("role", "AWS_ROLE_ARN");
    identity.token_file = settings->TakeOrVariable("token-file", "AWS_WEB_IDENTITY_TOKEN_FILE", kTokenFile);
    return MakeWebIdentityLogin(std::move(identity));
  }
  if (login == "pod-identity") return OpenPodIdentityLogin(options, settings);
  if (login == "instance") {
    MAINSTAY_ASSIGN_OR_RETURN(const net::Url endpoint,
                              settings->TakeEndpoint("metadata-endpoint", kMetadataService));
    return MakeInstanceLogin(endpoint);
  }
  if (login != "keys") return UnknownLogin(login, "keys, web-identity, pod-identity, instance");
  if (options.credentials_dir.empty())
    return NeedsFiles("s3://", "the files AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                      "login=web-identity, login=pod-identity or login=instance");
  return MakeFileLogin(options.credentials_dir);
}

absl::StatusOr<std::unique_ptr<TokenLogin>> OpenAzureLogin(const LoginOptions& options,
                                                           UrlSettings* settings) {
  const std::string login = settings->Take("login", "keys");
  if (login == "workload-identity") {
    AzureWorkload workload;
    const std::string usual = settings->TakeOrVariable("login-endpoint", "AZURE_AUTHORITY_HOST",
                                                       "https://login.microsoftonline.com");
    MAINSTAY_ASSIGN_OR_RETURN(workload.endpoint, ParseEndpoint(usual, "login-endpoint"));
    MAINSTAY_ASSIGN_OR_RETURN(workload.route, options.routes.ToTokenService());
    workload.tenant = settings->TakeOrVariable("tenant", "AZURE_TENANT_ID");
    workload.client = settings->TakeOrVariable("client", "AZURE_CLIENT_ID");
    workload.token_file = settings->TakeOrVariable("token-file", "AZURE_FEDERATED_TOKEN_FILE", kTokenFile);
    return MakeAzureWorkloadLogin(std::move(workload));
  }
  if (login == "instance") {
    MAINSTAY_ASSIGN_OR_RETURN(const net::Url endpoint,
                              settings->TakeEndpoint("metadata-endpoint", kMetadataService));
    return MakeAzureInstanceLogin(endpoint, settings->Take("client", ""));
  }
  if (login != "keys") return UnknownLogin(login, "keys, workload-identity, instance");
  if (options.credentials_dir.empty())
    return NeedsFiles("azure://", "the file AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN",
                      "login=workload-identity or login=instance");
  return nullptr;
}

absl::StatusOr<std::unique_ptr<TokenLogin>> OpenGoogleLogin(const LoginOptions& options,
                                                            UrlSettings* settings) {
  const std::string login = settings->Take("login", "keys");
  if (login == "instance") {
    MAINSTAY_ASSIGN_OR_RETURN(const net::Url endpoint,
                              settings->TakeEndpoint("metadata-endpoint", kGoogleMetadata));
    return MakeGoogleInstanceLogin(endpoint);
  }
  if (login != "keys") return UnknownLogin(login, "keys, instance");
  GoogleOptions google{options.credentials_dir, settings->Take("token-endpoint", ""), {}};
  if (!google.token_endpoint.empty())
    MAINSTAY_RETURN_IF_ERROR(ParseEndpoint(google.token_endpoint, "token-endpoint").status());
  if (options.credentials_dir.empty())
    return NeedsFiles("gs://", "the file GOOGLE_APPLICATION_CREDENTIALS, as gcloud writes it",
                      "login=instance");
  MAINSTAY_ASSIGN_OR_RETURN(google.route, options.routes.ToTokenService());
  return MakeGoogleFileLogin(std::move(google));
}

}  // namespace mainstay::store
