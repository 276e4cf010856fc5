// Kubernetes credentials (token, authorities, client certificate), reloaded when they are rotated.
//
// Each file is checked before each call (one stat) and read again if it changed or after kReread. A refused
// token (401) or an untrusted server certificate forces a reload. If a file is briefly empty or missing (the
// kubelet swaps it), the old content stays in force. Credentials embedded in a kubeconfig are reloaded when
// that file changes.
//
// One SSL_CTX serves all connections until the authorities or the client certificate change: contexts take
// most of OpenSSL's memory. A connection with a different context was made with old credentials.
//
// Errors: FailedPrecondition names the file and what to do; never what is in it. Thread rules: thread-safe.
#ifndef MAINSTAY_LIB_KUBE_CREDENTIALS_H_
#define MAINSTAY_LIB_KUBE_CREDENTIALS_H_

#include <sys/types.h>

#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/kube/config.h"

typedef struct ssl_ctx_st SSL_CTX;

namespace mainstay::kube {

class Credentials {
 public:
  static constexpr Duration kReread = std::chrono::seconds(60);

  explicit Credentials(const ClusterConfig& config);

  // "" when the configuration has none (a client certificate alone).
  absl::StatusOr<std::string> Token();
  absl::StatusOr<std::shared_ptr<SSL_CTX>> Context();
  // The server refused `token`: true when there is another one now, which is worth another try.
  bool TokenRefused(const std::string& token);
  // Certificates failed under `context`, the server's or ours: true when there is another context now.
  bool ContextRefused(const std::shared_ptr<SSL_CTX>& context);

 private:
  // One text and when it was read.
  struct CachedText {
    Source source;
    std::string text;
    MonoTime read_at;
    int64_t mtime_ns = -1;
    uint64_t inode = 0;
  };
  // Reads `w` if it is time or `force`. True: it differs from before. Keeps the old text on failure.
  bool Refresh(CachedText* w, bool force, absl::Status* problem);
  absl::Status RefreshContext(bool force);
  // Updates the sources of token_, ca_, cert_ and key_ from a changed kubeconfig.
  void RefreshKubeconfig(bool force);

  const std::string context_name_;
  std::mutex mutex_;
  CachedText kubeconfig_;
  std::string kubeconfig_problem_;  // already logged
  CachedText token_, ca_, cert_, key_;
  std::shared_ptr<SSL_CTX> context_;
  bool stale_ = true;    // context_ is not made of what was read last
  MonoTime rebuild_at_;  // not before
};

}  // namespace mainstay::kube

#endif  // MAINSTAY_LIB_KUBE_CREDENTIALS_H_
