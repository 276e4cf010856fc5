// Gives a server a checked copy of a certificate and its key. With the files themselves, a half-written
// renewal, or an owner or mode that the server dislikes, would keep it from starting.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_KEY_PAIR_H_
#define MAINSTAY_LIB_ENGINE_COMMON_KEY_PAIR_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "lib/engine/member_tls.h"

struct x509_st;

namespace mainstay::engine {

// What an engine has against a certificate, to follow the file's name ("has expired"); "": nothing.
using CertificateCheck = std::function<std::string(x509_st*)>;

// Writes chain and key into the one file `copy` (mode 0600), unless it has them already. An error names the
// file that is at fault, and leaves `copy` as it was.
absl::Status CopyKeyPair(const MemberTls& tls, const std::string& copy, const CertificateCheck& unusable);
// Why these files are no certificate with its key, or "". A key that has a passphrase is not checked.
std::string KeyPairProblem(const std::string& cert_file, const std::string& key_file, bool has_passphrase);

// The last good copy of TLS files that the user gave the server, which stands in while they are bad. It is beside
// the shim's socket: both containers of a pod see that, and no snapshot of the data has it.
std::string FallbackPath(const std::string& shim_socket, const std::string& file,
                         const std::string& key_file = "");

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_KEY_PAIR_H_
