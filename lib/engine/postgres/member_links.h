// TLS between members (docs/ENCRYPTION.md): what this member reports of its server, and its own stream.
//
// It reports TLS once it has logged in to its server as the other members will: with channel binding. That is
// repeated for each run of the server and each certificate.
//
// A standby's primary_conninfo follows what the record says of its primary:
//   no stream                  it is changed at once, in either direction
//   a stream without binding   it is changed under an advisory lock on the primary, which is held until the
//                              stream is back, so that the other standbys acknowledge meanwhile
//   a stream with binding      it is left alone
// Neither the primary nor the standby's name changes, so the election sees only a reconnect.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_LINKS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_LINKS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/backoff.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/conf_store.h"
#include "lib/engine/postgres/control_session.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/primary_client.h"
#include "lib/engine/postgres/primary_poller.h"

namespace mainstay::engine::postgres {

class MemberLinks {
 public:
  MemberLinks(const Instance& instance, ControlSession& control, ConfStore& conf, PrimaryClient& leader);

  // Until new data have had a server, the settings decide, so that a new cluster's first clone requires TLS.
  void Presume(bool tls) { offers_tls_ = tls; }
  // With each answer to the health query. `certificate`: the one that is served, if known.
  void Step(const Rows& self, const std::string& certificate, MonoTime deadline);
  void StepWhileStarting(MonoTime deadline);  // a standby may need its stream to accept connections
  void Interrupt();                           // no Step may follow for long
  uint16_t tls_port() const;                  // election::DbReport::tls_port

 private:
  enum class Stream : uint8_t { kNone, kUnbound, kBound };

  absl::StatusOr<ConnectOptions> OwnLogin(MonoTime deadline);
  void TryOwnLogin(MonoTime deadline);
  void KeepStream(Stream stream, MonoTime deadline);
  std::optional<bool> AskPrimary(const char* sql, MonoTime deadline);  // nullopt: no answer yet
  void Rebind(bool required, MonoTime deadline);

  const Options& options_;
  StatusBoard& board_;
  ControlSession& control_;
  ConfStore& conf_;
  PrimaryClient& leader_;

  std::optional<bool> offers_tls_;  // nullopt: not seen yet, so what is recorded stands
  std::string tried_;               // the server's start and certificate
  bool proven_ = false;             // with those
  Backoff own_retry_{std::chrono::seconds(1), std::chrono::minutes(1)};
  PrimaryPoller own_, primary_;

  Stream stream_ = Stream::kNone;
  MonoTime next_question_;  // to the primary
  MonoTime turn_until_;     // this standby holds the advisory lock
  bool reload_due_ = false;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_MEMBER_LINKS_H_
