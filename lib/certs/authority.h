// A certificate authority (CA) for `mainstay certs`, for installations without cert-manager. It creates and
// renews TLS certificates with the identities of members, coordinators and users (lib/rpc/api/rights.h),
// using OpenSSL as a library.
//
//   MAINSTAY_ASSIGN_OR_RETURN(Authority ca, Authority::Make("pg", 3650, now));
//   MAINSTAY_ASSIGN_OR_RETURN(std::string key, NewKey());
//   const rpc::Identity agent = {"pg", rpc::Role::kAgent, "a"};
//   MAINSTAY_ASSIGN_OR_RETURN(std::string cert, ca.Issue({.identity = agent}, key, now));
//
// Keys are ECDSA, P-256. Everything is PEM; nothing is written here. Errors: InvalidArgument (a name that
// cannot be in a certificate), FailedPrecondition (a text that is no key or certificate), each with its
// remedy; key material is never in one. Units: days; seconds since 1970.
#ifndef MAINSTAY_LIB_CERTS_AUTHORITY_H_
#define MAINSTAY_LIB_CERTS_AUTHORITY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/rpc/api/rights.h"

namespace mainstay::certs {

inline constexpr char kAllClusters[] = "*";

struct CertificateRequest {
  rpc::Identity identity;
  // Extra DNS names and IP addresses, in addition to those that every certificate of this role has.
  std::vector<std::string> hosts;
  int days = 365;
};

// The identity, hosts and validity in a certificate.
struct CertificateFacts {
  rpc::Identity identity;  // role kNone: a CA, or not a Mainstay certificate
  std::vector<std::string> hosts;
  int64_t from = 0;
  int64_t until = 0;
};

class Authority {
 public:
  // `cluster`: whose certificates it signs; "*" : those of any.
  static absl::StatusOr<Authority> Make(const std::string& cluster, int days, int64_t now);
  static absl::StatusOr<Authority> Read(std::string cert, std::string key);
  // Renews the CA with the same key and name, so that the certificates it signed stay valid.
  absl::StatusOr<Authority> Renew(int days, int64_t now) const;

  // The new certificate expires no later than the CA's own.
  absl::StatusOr<std::string> Issue(const CertificateRequest& request, const std::string& key,
                                    int64_t now) const;

  const std::string& cluster() const { return cluster_; }
  const std::string& cert() const { return cert_; }
  const std::string& key() const { return key_; }

 private:
  Authority(std::string cluster, std::string cert, std::string key)
      : cluster_(std::move(cluster)), cert_(std::move(cert)), key_(std::move(key)) {}
  static absl::StatusOr<Authority> Sign(const std::string& cluster, std::string key, int days, int64_t now);

  std::string cluster_, cert_, key_;
};

// The charts' certificates, which say who their holder is by DNS names alone, as cert-manager's do.
struct KeyPair {
  std::string cert, key;
};
absl::StatusOr<KeyPair> MakeNamedAuthority(const std::string& subject, int days, int64_t now);
// For a server and a client alike.
absl::StatusOr<KeyPair> IssueForNames(const KeyPair& authority, const std::string& subject,
                                      const std::vector<std::string>& dns, int days, int64_t now);
// A self-signed CA's certificate with new dates. It has the same key and name, so either verifies what the other does.
absl::StatusOr<std::string> ExtendAuthority(const KeyPair& authority, int days, int64_t now);
// The part of `bundle` with the certificate that signed `cert`; "": none did.
std::string FindIssuer(const std::string& bundle, const std::string& cert);

absl::StatusOr<std::string> NewKey();
// Reads the first certificate in the PEM text.
absl::StatusOr<CertificateFacts> Inspect(const std::string& cert);
// The certificate's names in the form that rights.h needs; empty if the text has no certificate.
rpc::CertificateNames ReadNames(const std::string& cert);

}  // namespace mainstay::certs

#endif  // MAINSTAY_LIB_CERTS_AUTHORITY_H_
