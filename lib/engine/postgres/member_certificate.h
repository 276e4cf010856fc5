// Decides whether the server serves the member's certificate (the section `tls`), and keeps its copy of it
// beside the data directory, where neither a clone nor a backup takes it along.
//
// Nobody has asked for this, so it must not stop a server or change who is admitted. The copy exists exactly
// while the certificate is in use.
//
// A certificate that the parameters name is served from the user's files, and from their last good copy while
// they are bad.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_CERTIFICATE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_CERTIFICATE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "lib/engine/postgres/conf/options.h"

namespace mainstay::engine::postgres {

// The certificate's signature has no digest (Ed25519, Ed448), so every login with libpq's defaults fails.
bool BreaksChannelBinding(const std::string& pem);
// The server's rule: at most 0600 if it owns the file, at most 0640 if root does. "": no fault is seen.
std::string KeyModeProblem(const std::string& key_file);

inline std::string MemberCopyPath(const Options& options) { return options.data_dir + ".mainstay.tls.pem"; }

class MemberCertificate {
 public:
  explicit MemberCertificate(const Options& options)
      : tls_(options.tls), shim_socket_(options.shim_socket), copy_(MemberCopyPath(options)) {}

  // A server that was built without TLS does not start with ssl = on, so it must be asked for its ssl_library.
  bool NeedsLibrary() const;
  void SetLibrary(const std::string& name);

  bool ExpectsTls(const Settings& settings) const;  // by the settings alone
  // Updates the copy. True, with the parameters added to `settings`, if a server on `dir` is to use it.
  bool AddTo(const std::string& dir, Settings* settings);
  absl::Status RemoveCopy() const;  // once mainstay.conf no longer names it

  // Of the last AddTo; "": nothing to say.
  const std::string& why_unused() const { return why_unused_; }
  const std::string& why_outdated() const { return why_outdated_; }  // the copy is of former files

 private:
  bool FallBack(Settings* settings);

  const MemberTls tls_;
  const std::string shim_socket_, copy_;
  std::optional<bool> has_library_;
  std::string why_unused_, why_outdated_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_CERTIFICATE_H_
