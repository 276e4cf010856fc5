// Opens a TLS port with the member's certificate, unless redis.parameters configure one, and closes the plain port
// for tls.required. The TLS port is opened on the running server and never written into redis.conf, so that a port
// that is taken, or a build without TLS, cannot stop a start.
//
// Errors: Unimplemented if the server has no TLS; FailedPrecondition if it refuses; else as Connection.
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TLS_PORT_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TLS_PORT_H_

#include <optional>
#include <string>
#include <utility>

#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/server.h"

namespace mainstay::engine::redis {

std::string ServerPath(const std::string& file,
                       const std::string& data_dir);  // of a file that a parameter names
// Whether this redis-server was built with TLS. False if the file has changed since that Unix time.
bool ProgramHasTls(const std::string& path, int64_t started);

class TlsPort {
 public:
  TlsPort(const Instance& instance, Server& server)
      : options_(instance.options), guard_(instance.guard), board_(instance.board), server_(server) {}

  NamedValues Wanted() const;    // parameters for the member's certificate; empty: the server does not get it
  absl::Status CopyFiles();      // an error leaves the former copies
  std::string WhyPlain() const;  // the setting that keeps this member's links plain, or ""
  // Updates the last good copies of the files that these parameters name (FallbackPath). Fails only if a file is
  // bad and has such a copy: the agent need not see the files at all.
  absl::Status KeepFallback(NamedValues values) const;
  NamedValues WithFallback(NamedValues values) const;  // names those copies instead
  // The user's CA file, or its copy if only that makes the server trust an intermediate CA (WithTrustAnchors).
  std::string CaForServer(const std::string& file) const;
  absl::Status TrustIntermediate(NamedValues* values, MonoTime deadline);  // sets that; `values` as for Open
  // As of the last Review. It then does until it restarts, since it cannot change two files at once.
  bool serves_fallback() const { return serves_fallback_; }
  absl::Status Open(NamedValues* values, MonoTime deadline);  // `values`: the server's, which it updates
  // Before the configuration is applied: makes way for the user's own certificate, and sets the plain port.
  absl::Status Review(MonoTime deadline);
  NamedValues TakeChanges() { return std::exchange(changes_, {}); }  // which are no manual ones
  void OnStart() { has_tls_.reset(); }

 private:
  std::string PairPath() const { return options_.data_dir + ".mainstay.tls.pem"; }
  std::string CaPath() const { return options_.data_dir + ".mainstay.ca.pem"; }
  MemberTls FilesOf(NamedValues values) const;
  absl::Status CheckProgram(MonoTime deadline);
  absl::StatusOr<std::string> Get(const std::string& name, MonoTime deadline);
  absl::Status Set(const std::string& name, const std::string& value, MonoTime deadline);

  const Options& options_;
  const SettingsGuard& guard_;
  const StatusBoard& board_;
  Server& server_;

  std::optional<bool> has_tls_;
  bool serves_fallback_ = false;
  NamedValues changes_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TLS_PORT_H_
