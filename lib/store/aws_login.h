// S3 credentials: access keys from files, an IAM role by web identity (IRSA) or EKS Pod Identity, or the
// instance metadata service.
#ifndef MAINSTAY_LIB_STORE_AWS_LOGIN_H_
#define MAINSTAY_LIB_STORE_AWS_LOGIN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/net/http_client.h"
#include "lib/net/url.h"
#include "lib/store/route.h"
#include "lib/store/s3_sign.h"

namespace mainstay::store {

// Thread rules: one thread at a time; Interrupt from any.
class S3Login {
 public:
  virtual ~S3Login() = default;
  virtual absl::StatusOr<S3Keys> Get(MonoTime deadline) = 0;
  // Drops the cached keys, after the storage refused them.
  virtual void Forget() {}
  virtual void Interrupt() {}
  // Names the identity, to fit the sentence "check that ... may read, write, list and delete there".
  virtual std::string Describe() const = 0;
};

// `dir`: with the files AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, where needed, AWS_SESSION_TOKEN.
std::unique_ptr<S3Login> MakeFileLogin(std::string dir);

struct WebIdentity {
  net::Url endpoint;  // of the Security Token Service
  Route route;
  std::string role;        // "arn:aws:iam::123456789012:role/backups"
  std::string token_file;  // read for each login
};
std::unique_ptr<S3Login> MakeWebIdentityLogin(WebIdentity identity);

// EKS Pod Identity: an agent on the node exchanges the pod's token for keys.
struct PodIdentity {
  net::Url endpoint;  // with its path; without a host every login fails, and says why
  Route route;
  std::string token_file;  // read for each login
};
std::unique_ptr<S3Login> MakePodIdentityLogin(PodIdentity identity);

// IMDSv2.
std::unique_ptr<S3Login> MakeInstanceLogin(const net::Url& endpoint);

// Parses temporary keys from STS (XML), or from the metadata service or EKS Pod Identity (JSON).
// *valid: their lifetime, counted from `unix_ms`.
absl::StatusOr<S3Keys> ParseStsKeys(absl::string_view xml, int64_t unix_ms, Duration* valid);
absl::StatusOr<S3Keys> ParseInstanceKeys(absl::string_view json, int64_t unix_ms, Duration* valid);

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AWS_LOGIN_H_
