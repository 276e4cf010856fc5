// Keeps the certificate of the server's TLS port current (certificate_watch.h), and decides whether this member
// uses TLS with the others.
//
// It does if the server passes the handshake that a replica would make. Only a rejection, such as of an expired
// certificate, ends that, and only unless the cluster relies on TLS: a silent or full server must not turn the links
// into plain text. Until a server has run, the files decide, so that a new cluster's first resync is encrypted.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TLS_CHECK_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TLS_CHECK_H_

#include <memory>
#include <string>

#include "lib/base/time.h"
#include "lib/engine/common/certificate_watch.h"
#include "lib/engine/redis/instance.h"
#include "lib/engine/redis/server.h"
#include "lib/engine/redis/tls_port.h"
#include "lib/engine/redis/tls_routes.h"

namespace mainstay::engine::redis {

// What the agent needs to connect as a server with these parameters does. Unimplemented: it cannot.
absl::StatusOr<ClientFiles> ClientFilesOf(NamedValues values, const std::string& data_dir);

class TlsCheck {
 public:
  TlsCheck(const Instance& instance, Server& server, TlsPort& own)
      : options_(instance.options),
        canceller_(instance.canceller),
        guard_(instance.guard),
        server_(server),
        own_(own) {}

  void Prepare();                                        // before the first probe
  void Run(bool out_of_connections, MonoTime deadline);  // with each probe
  void Invalidate() { checked_ = false; }                // the process or its parameters are new
  absl::Status EnsureChecked(MonoTime deadline);
  void SetReliedOn(bool relied_on) { relied_on_ = relied_on; }
  // Why the server must not load the files that these parameters name; "": it may.
  std::string FilesProblem(NamedValues values) const;

  uint16_t port() const { return port_; }  // for the other members; 0: this member's links are plain
  uint16_t listening() const { return listening_; }  // the server's tls-port, as last read
  bool HasNoPort() const { return options_.tls.required && listening_ == 0; }
  const std::string& foreign_ca() const { return foreign_ca_; }  // a user's CA that the members trust, or ""
  const ClientFiles& files() const { return files_; }
  const std::shared_ptr<SSL_CTX>& context() const { return context_; }  // set if port() is
  const std::string& blocker() const { return blocker_; }  // why port() is 0, if that deserves a warning
  const std::string& certificate() const { return watch_.certificate(); }
  const std::string& problem() const { return unreadable_.empty() ? watch_.problem() : unreadable_; }

 private:
  absl::Status Check(bool poll, bool greet, MonoTime deadline);
  void Poll(NamedValues& values, MonoTime deadline);
  void Decide(NamedValues values, bool greet, MonoTime deadline);
  void Withdraw(const absl::Status& why);
  absl::Status GreetOwn(const std::shared_ptr<SSL_CTX>& context, MonoTime deadline) const;

  const Options& options_;
  const Canceller& canceller_;
  const SettingsGuard& guard_;
  Server& server_;
  TlsPort& own_;

  CertificateWatch watch_;
  std::string unreadable_, blocker_, foreign_ca_;
  absl::Status withdrawn_;
  ClientFiles files_;
  std::shared_ptr<SSL_CTX> context_;
  uint16_t port_ = 0, listening_ = 0;
  bool checked_ = false, relied_on_ = false;
  MonoTime next_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TLS_CHECK_H_
