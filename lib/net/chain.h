// Verifies a certificate chain as its peers will.
#ifndef MAINSTAY_LIB_NET_CHAIN_H_
#define MAINSTAY_LIB_NET_CHAIN_H_

#include <cstdint>
#include <string>

namespace mainstay::net {

// Why `chain` (PEM, the leaf first) is not valid under a root in `ca`, in OpenSSL's words; "" if it is.
std::string ChainProblem(const std::string& ca, const std::string& chain, int64_t unix_seconds);

// The agents trust an intermediate CA whose root is not in `ca`, but OpenSSL's other users do so only if its
// trust settings say so (openssl-x509(1)). Returns `ca` with such settings, or unchanged if it needs none.
// Erlang cannot read them.
std::string WithTrustAnchors(const std::string& ca);

// The problem of `next`, but only while `current` has none: a renewal must not lock out who trusts `ca`.
std::string RenewalProblem(const std::string& ca, const std::string& current, const std::string& next);

// False for a file without a certificate, or one that is half written.
bool EndsWithWholeCertificate(const std::string& pem);

// The certificates of `ca` that are valid at that time, as PEM.
std::string ValidCertificates(const std::string& ca, int64_t unix_seconds);

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_CHAIN_H_
