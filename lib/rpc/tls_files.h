// TLS certificate reload: reads the certificate, key and authorities of an agent or administrator from files,
// and again when cert-manager or the kubelet rotates them.
//
//   absl::StatusOr<std::shared_ptr<TlsFiles>> tls = TlsFiles::Open(
//       {.ca = "ca.crt", .cert = "tls.crt", .key = "tls.key", .peer_name = "agent.pg.mainstay"});
//   std::shared_ptr<const TlsMaterial> now = (*tls)->Current();
//
// There is no thread or timer: Current() checks the files at most once per `poll_interval`. Files that are
// half written or do not match are rejected, and so is an expired certificate while the current one is valid.
// The old ones then stay in force until the next change; the log and Problem() say why.
//
// Errors: FailedPrecondition, NotFound and PermissionDenied name the file and what to do. Key material is
// never in a message. Thread rules: thread-safe. Units: seconds since 1970 for what certificates say.
#ifndef MAINSTAY_LIB_RPC_TLS_FILES_H_
#define MAINSTAY_LIB_RPC_TLS_FILES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::rpc {

struct TlsOptions {
  std::string ca;    // PEM files
  std::string cert;  // leaf first, then its chain
  std::string key;
  std::string peer_name;    // DNS name required in the server's certificate, and in ours unless calls_only
  bool calls_only = false;  // a user's client certificate with a role (rights.h); `cert` may be empty
                            // if a token is used
  Duration poll_interval = std::chrono::seconds(10);
};

struct TlsMaterial {
  std::string ca;
  std::string cert;
  std::string key;
  uint64_t generation = 1;  // rises with each change that was taken
  std::string subject;      // of the leaf, for messages
  int64_t issued = 0;       // of the leaf
  int64_t expires = 0;      // the same
  int64_t ca_issued = 0;    // of the authority that ends first
  int64_t ca_expires = 0;   // the same
  std::string warning;      // usable, but expired, not yet valid or of an unknown signer
};

// Checks that the PEM texts belong together and are valid for server and client use (`calls_only`: client use
// only). Fails with FailedPrecondition. Problems that only peers will reject (expired, unknown signer) go
// into `warning`.
absl::StatusOr<TlsMaterial> CheckTls(const std::string& ca, const std::string& cert, const std::string& key,
                                     const std::string& peer_name, int64_t now, bool calls_only = false);

// The validity period of the first certificate in a PEM text; zeros if there is none.
struct TlsDates {
  int64_t issued = 0, expires = 0;
};
TlsDates DatesOf(const std::string& pem);

class TlsFiles {
 public:
  static absl::StatusOr<std::shared_ptr<TlsFiles>> Open(TlsOptions options);

  std::shared_ptr<const TlsMaterial> Current();  // never null
  // Why the files as they are now are not in use; "" when they are.
  std::string Problem() const;
  const TlsOptions& options() const { return options_; }

 private:
  // A file's identity and timestamps, to detect changes.
  struct Mark {
    uint64_t device = 0, inode = 0;
    int64_t size = 0, modified = 0, changed = 0;
    friend bool operator==(const Mark&, const Mark&) = default;
  };
  struct Marks {
    Mark ca, cert, key;
    friend bool operator==(const Marks&, const Marks&) = default;
  };

  explicit TlsFiles(TlsOptions options) : options_(std::move(options)) {}
  Marks StatFiles() const;
  absl::StatusOr<TlsMaterial> Read() const;

  const TlsOptions options_;
  mutable std::mutex mu_;
  std::shared_ptr<const TlsMaterial> current_;
  Marks seen_;
  MonoTime next_check_;
  std::string problem_;
};

// The client certificate and the expected server name for one address.
struct TlsTarget {
  std::shared_ptr<TlsFiles> files;  // null: plaintext
  std::string name;                 // "" : files' peer_name
};
using TlsFor = std::function<TlsTarget(const std::string& address)>;
// Uses the same files for every address; null: plaintext.
inline TlsFor SameTls(std::shared_ptr<TlsFiles> files) {
  return [files = std::move(files)](const std::string&) { return TlsTarget{files, ""}; };
}

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_TLS_FILES_H_
