#include "lib/store/aws_login.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/store/cached_credential.h"
#include "lib/store/storage_api.h"
#include "lib/store/storage_xml.h"
#include "lib/store/token_service.h"

namespace mainstay::store {
namespace {

constexpr size_t kMaxKeys = 64 * 1024;
constexpr char kRolePath[] = "/latest/meta-data/iam/security-credentials/";

class FileLogin : public S3Login {
 public:
  explicit FileLogin(std::string dir) : dir_(std::move(dir)) {}
  absl::StatusOr<S3Keys> Get(MonoTime /*deadline*/) override {
    S3Keys keys;
    MAINSTAY_ASSIGN_OR_RETURN(keys.id, ReadCredential(dir_, "AWS_ACCESS_KEY_ID"));
    MAINSTAY_ASSIGN_OR_RETURN(keys.secret, ReadCredential(dir_, "AWS_SECRET_ACCESS_KEY"));
    MAINSTAY_ASSIGN_OR_RETURN(keys.session_token, ReadOptionalCredential(dir_, "AWS_SESSION_TOKEN"));
    return keys;
  }
  std::string Describe() const override { return absl::StrCat("the keys in ", dir_, " are valid and"); }

 private:
  const std::string dir_;
};

// Temporary keys, fetched from a service and renewed before they expire.
class RenewedLogin : public S3Login {
 public:
  RenewedLogin(const net::Url& endpoint, const Route& route) : service_(endpoint, route) {}
  absl::StatusOr<S3Keys> Get(MonoTime deadline) override {
    return keys_.Get([&](Duration* valid) { return Fetch(deadline, valid); });
  }
  void Forget() override { keys_.Forget(); }
  void Interrupt() override { service_.Interrupt(); }

 protected:
  virtual absl::StatusOr<S3Keys> Fetch(MonoTime deadline, Duration* valid) = 0;
  TokenService& service() { return service_; }
  int64_t ServiceTime() const { return UnixMillis() + service_.clock_offset_ms(); }

 private:
  TokenService service_;
  CachedCredential<S3Keys> keys_;
};

class WebIdentityLogin : public RenewedLogin {
 public:
  explicit WebIdentityLogin(WebIdentity identity)
      : RenewedLogin(identity.endpoint, identity.route), identity_(std::move(identity)) {}
  std::string Describe() const override { return absl::StrCat("the role ", identity_.role); }

 private:
  absl::StatusOr<S3Keys> Fetch(MonoTime deadline, Duration* valid) override {
    if (identity_.role.empty())
      return absl::FailedPreconditionError(
          "login=web-identity needs to know the role: set role=arn:aws:iam::... in the storage's URL");
    MAINSTAY_ASSIGN_OR_RETURN(const std::string token, ReadIdentityToken(identity_.token_file));
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer,
                              service().Ask(Form({{"Action", "AssumeRoleWithWebIdentity"},
                                                  {"Version", "2011-06-15"},
                                                  {"RoleArn", identity_.role},
                                                  {"RoleSessionName", "mainstay"},
                                                  {"WebIdentityToken", token}}),
                                            deadline));
    return ParseStsKeys(answer, ServiceTime(), valid);
  }
  const WebIdentity identity_;
};

class PodIdentityLogin : public RenewedLogin {
 public:
  explicit PodIdentityLogin(PodIdentity identity)
      : RenewedLogin(identity.endpoint, identity.route), token_file_(std::move(identity.token_file)) {}
  std::string Describe() const override { return "the role of this pod"; }

 private:
  absl::StatusOr<S3Keys> Fetch(MonoTime deadline, Duration* valid) override {
    // Checked here, not when the storage is opened: a pod that EKS gave no identity must still run its
    // database.
    if (service().url().host.empty())
      return absl::FailedPreconditionError(
          "login=pod-identity needs AWS_CONTAINER_CREDENTIALS_FULL_URI: associate the service account with a "
          "role in EKS and replace the pod, or set login-endpoint in the storage's URL");
    MAINSTAY_ASSIGN_OR_RETURN(const std::string token, ReadIdentityToken(token_file_));
    TokenService::Question question;
    question.headers = {{"Authorization", token}};
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service().Ask(question, deadline));
    return ParseInstanceKeys(answer, ServiceTime(), valid);
  }
  const std::string token_file_;
};

class AwsInstanceLogin : public RenewedLogin {
 public:
  explicit AwsInstanceLogin(const net::Url& endpoint) : RenewedLogin(endpoint, Route{}) {}
  std::string Describe() const override { return "the role of this machine"; }

 private:
  absl::StatusOr<S3Keys> Fetch(MonoTime deadline, Duration* valid) override {
    TokenService::Question session;
    session.method = "PUT";
    session.target = "/latest/api/token";
    session.headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "300"}};
    MAINSTAY_ASSIGN_OR_RETURN(const std::string token, service().Ask(session, deadline));
    TokenService::Question question;
    question.target = kRolePath;
    question.headers = {{"X-aws-ec2-metadata-token", token}};
    if (!IsCredential(token)) return absl::FailedPreconditionError("the metadata service returned no token");
    MAINSTAY_ASSIGN_OR_RETURN(const std::string role, service().Ask(question, deadline));
    if (!IsCredential(role))
      return absl::FailedPreconditionError(
          "this machine has no role; attach one (an instance profile) to it");
    question.target += net::PercentEncode(role);
    MAINSTAY_ASSIGN_OR_RETURN(const std::string answer, service().Ask(question, deadline));
    return ParseInstanceKeys(answer, ServiceTime(), valid);
  }
};

absl::StatusOr<S3Keys> Checked(S3Keys keys, const std::string& expiration, int64_t unix_ms, Duration* valid) {
  const std::optional<int64_t> end = ParseUtc(expiration);
  const bool good =
      end && IsCredential(keys.id) && IsCredential(keys.secret) && IsCredential(keys.session_token);
  if (!good) return absl::FailedPreconditionError("the credentials service returned no keys with an expiry");
  *valid = std::chrono::milliseconds(std::clamp<int64_t>(*end - unix_ms, 0, 366LL * 86400 * 1000));
  return keys;
}

}  // namespace

absl::StatusOr<S3Keys> ParseStsKeys(absl::string_view xml, int64_t unix_ms, Duration* valid) {
  return Checked({XmlText(xml, "AccessKeyId"), XmlText(xml, "SecretAccessKey"), XmlText(xml, "SessionToken")},
                 XmlText(xml, "Expiration"), unix_ms, valid);
}

absl::StatusOr<S3Keys> ParseInstanceKeys(absl::string_view text, int64_t unix_ms, Duration* valid) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxKeys));
  const JsonView view(&json, "the role's keys");
  S3Keys keys;
  MAINSTAY_ASSIGN_OR_RETURN(keys.id, view.String("AccessKeyId", kMaxKeys));
  MAINSTAY_ASSIGN_OR_RETURN(keys.secret, view.String("SecretAccessKey", kMaxKeys));
  MAINSTAY_ASSIGN_OR_RETURN(keys.session_token, view.String("Token", kMaxKeys));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string expiration, view.String("Expiration", 64));
  return Checked(std::move(keys), expiration, unix_ms, valid);
}

std::unique_ptr<S3Login> MakeFileLogin(std::string dir) {
  return std::make_unique<FileLogin>(std::move(dir));
}
std::unique_ptr<S3Login> MakeWebIdentityLogin(WebIdentity identity) {
  return std::make_unique<WebIdentityLogin>(std::move(identity));
}
std::unique_ptr<S3Login> MakePodIdentityLogin(PodIdentity identity) {
  return std::make_unique<PodIdentityLogin>(std::move(identity));
}
std::unique_ptr<S3Login> MakeInstanceLogin(const net::Url& endpoint) {
  return std::make_unique<AwsInstanceLogin>(endpoint);
}

}  // namespace mainstay::store
